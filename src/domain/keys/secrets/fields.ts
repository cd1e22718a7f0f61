// Finds secret fields by the structure of JSON, YAML, TOML, XML, .properties and .env text. These
// scanners take linear time, accept damaged and embedded documents, and need no parser in the web UI.

import { markBytes } from '../../../base/encoding/text-decoding.js'
import { matchesOf } from './matches.js'
import { namesSecret } from './names.js'
import type { Span } from './span.js'

const maxNameLength = 200

/** The closing quote is optional, so that malformed text also takes linear time. */
export const doubleQuoted = String.raw`"[^"\\]*(?:\\[^][^"\\]*)*"?`
const word = String.raw`\$\{[^{}"\n]{0,200}\}|[[\]{},:=\n]|\$|[^ \t\r\n"[\]{},:=$]+`
const tokensInBrackets = new RegExp(String.raw`${doubleQuoted}|'[^'\n]*'|${word}`, 'g')
/** Quotes do not count outside brackets, because they may enclose a whole document. */
const tokensOutside = new RegExp(word, 'g')
const fieldName = /^(?:["'].*|[\w.-]+)$/s

/** An open array or object. */
interface Collection {
  readonly name: string
  /** The name of the field that is being read. */
  field: string
  /** In `{"name":"DB_PASS","value":"x"}`, whose fields come in either order. */
  label?: string
  value?: Omit<Span, 'name'>
}

interface OpenValue {
  readonly depth: number
  readonly name: string
  readonly isJson: boolean
}

function* tokensOf(text: string, open: readonly unknown[]): Generator<readonly [string, number]> {
  for (let at = 0; ;) {
    const tokens = open.length > 0 ? tokensInBrackets : tokensOutside
    tokens.lastIndex = at
    const match = tokens.exec(text)
    if (match === null) return
    at = tokens.lastIndex
    yield [match[0], match.index]
  }
}

/** Finds fields within brackets: JSON, YAML's flow style, TOML's inline tables and the like. */
export function* bracketSecrets(key: string, text: string): Generator<Span> {
  if (!/[[{]/.test(text)) return
  const open: Collection[] = []
  let previous = ''
  let name = key.slice(-maxNameLength)
  let end = 0
  /** Set between a field's separator and its value. */
  let field: OpenValue | undefined
  let secret: (OpenValue & { readonly start: number }) | undefined
  for (const [token, index] of tokensOf(text, open)) {
    const parent = open.at(-1)
    const isEnd = ',}]\n'.includes(token)
    if (isEnd && secret !== undefined && secret.depth === open.length) {
      yield { start: secret.start, end, name: secret.name, isJson: secret.isJson }
      secret = undefined
    }
    if (isEnd && parent?.value && parent.field === 'value' && field === undefined) {
      parent.value = { ...parent.value, end }
      parent.field = ''
    }
    if (token === '\n') continue
    const isSeparator = token === ':' || token === '='
    if (field !== undefined && parent !== undefined && !isEnd) {
      if (parent.field === 'value')
        parent.value = { start: index, end: index, isJson: field.isJson }
      else if (/^(?:name|key)$/.test(parent.field)) parent.label = token.slice(0, maxNameLength)
      if (!secret && namesSecret(`${parent.name}/${name}`, text, index)) {
        secret = { ...field, start: index }
      }
    }
    field = undefined
    if (token === '{' || token === '[') open.push({ name, field: '' })
    else if (token === '}' || token === ']') {
      const { label, value, name: closed = '' } = open.pop() ?? {}
      if (label && value && namesSecret(label, text, value.start)) yield { ...value, name: label }
      name = closed
    } else if (token === ',' && parent !== undefined) parent.field = ''
    else if (isSeparator && fieldName.test(previous)) {
      name = previous.slice(-maxNameLength)
      if (parent !== undefined) {
        if (parent.field !== 'value') parent.field = name.replace(/["']/g, '').toLowerCase()
        field = { depth: open.length, name, isJson: token === ':' && name.endsWith('"') }
      }
    }
    previous = token
    end = index + token.length
  }
  if (secret !== undefined) yield { start: secret.start, end, name: secret.name }
}

const lineStart = String.raw`^(?:\ufeff|${markBytes})?`
/** Its parts can be quoted, as in TOML, and it can end with an index, as in Spring's properties. */
const settingName = String.raw`(?:export )?["']?([\w./-](?:[\w./-]|["']\.["']?|(?<=\.)["']){0,199})["']?(?:\[\d{1,9}\])?[ \t]*[=:][ \t]*`
const settings = new RegExp(
  String.raw`${lineStart}(?:([ \t]*(?:- +)?)${settingName}|\[\[?([\w."' -]{1,200})\]\]?[ \t]*$)`,
  'gm',
)
const commentedSettings = new RegExp(
  String.raw`${lineStart}[ \t]*(?:[#;]+|//)[ \t]*(?:- +)?${settingName}(\S.*)`,
  'gm',
)
/** Quotes, an array, or lines that end in a backslash, any of which can continue without indentation. */
const settingValue = new RegExp(
  [
    String.raw`"""(?:[^"\\]+|\\[^]|"(?!""))*`,
    `'{3}[^]*?(?:'{3}|$)`,
    doubleQuoted,
    `'[^']*`,
    '`[^`]*',
    String.raw`\[[ \t\r]*\n[^]*?(?:\n[ \t]*\]|$)`,
    String.raw`(?:.*\\\r?\n)*`,
  ].join('|'),
  'y',
)
const nextLine = /[\r\n](?:[ \t\r\n]*[\r\n])?([ \t]*)(- )?|$/g

/** A value includes the lines indented under it, and a YAML list needs no indentation. */
function settingEnd(text: string, start: number, indent: number): number {
  settingValue.lastIndex = start
  settingValue.test(text)
  nextLine.lastIndex = settingValue.lastIndex
  const isBlock = /[\r\n]/.test(text.charAt(start))
  for (;;) {
    const next = nextLine.exec(text)
    if (next?.[1] === undefined) return text.length
    if (next[1].length + (isBlock && next[2] ? 1 : 0) <= indent) return next.index
  }
}

function lineFrom(text: string, start: number): string {
  return /^.*/.exec(text.slice(start, start + maxNameLength))?.[0] ?? ''
}

/** Finds `name = value` and `name: value` lines, under their section or parent. */
export function* settingSecrets(text: string): Generator<Span> {
  const parents: { readonly indent: number; readonly name: string }[] = []
  let end = 0
  let section = ''
  for (const { 0: head, 1: margin = '', 2: field, 3: title = '', index } of matchesOf(
    text,
    settings,
  )) {
    if (index < end) continue
    if (field === undefined) {
      section = title
      continue
    }
    const start = index + head.length
    const indent = margin.length
    while ((parents.at(-1)?.indent ?? -1) >= indent) parents.pop()
    // In a list, `key` names the entry.
    const parent = margin.includes('-') ? '' : (parents.at(-1)?.name ?? section)
    const name = `${parent}/${field}`
    if (lineFrom(text, start) === '' && head.includes(':')) parents.push({ indent, name: field })
    if (!namesSecret(name, text, start)) continue
    end = settingEnd(text, start, indent)
    if (end > start) yield { start, end, name }
  }
}

/** The lines of a list item, mapping or section that have the same indentation. */
interface Entry {
  readonly indent: number
  label?: string
  /** Without an end until the entry's next field. */
  value?: { readonly start: number; end?: number }
}

/** Returns the entry of a line. Less indentation closes entries, and a dash starts a new one. */
function entryOf(open: Entry[], margin: string): Entry {
  const indent = margin.length
  const deepest = margin.includes('-') ? indent - 1 : indent
  while ((open.at(-1)?.indent ?? -2) > deepest) open.pop()
  const last = open.at(-1)
  const entry = last?.indent === indent ? last : { indent }
  if (entry !== last) open.push(entry)
  return entry
}

/** `trimEnd` would also take the byte 0xa0 from a character in a byte string. */
function endBefore(text: string, line: number): number {
  let end = line
  while (/[ \t\r\n]/.test(text.charAt(end - 1))) end--
  return end
}

/** Finds the `value:` line that a `name: DB_PASS` line labels, before or after it. */
export function* labelledSecrets(text: string): Generator<Span> {
  if (!text.includes('value')) return
  const open: Entry[] = []
  let end = 0
  for (const { 0: head, 1: margin = '', 2: field, index } of matchesOf(text, settings)) {
    if (index < end) continue
    if (field === undefined) open.length = 0
    const start = index + head.length
    const entry = entryOf(open, margin)
    if (entry.value) entry.value.end ??= endBefore(text, index)
    if (field === 'value') entry.value = { start }
    else if (field === 'name' || field === 'key') entry.label = lineFrom(text, start)
    const { label, value } = entry
    if (label === undefined || value === undefined) continue
    open.pop()
    if (!namesSecret(label, text, value.start)) continue
    end = value.end ?? settingEnd(text, start, entry.indent)
    if (end > value.start) yield { start: value.start, end, name: label }
  }
}

/** Finds settings that are commented out, which often still hold a valid secret. */
export function* commentedSecrets(text: string): Generator<Span> {
  for (const { 0: line, 1: name = '', 2: value = '', index } of matchesOf(
    text,
    commentedSettings,
  )) {
    const end = index + line.length
    if (namesSecret(name, value)) yield { start: end - value.length, end, name: `#${name}` }
  }
}

const tags = /<(\/?)([\w:.-]{1,200})([ \t\r\n][^<>]{0,2000})?>/g
const labelAttribute = /\s(?:name|key)=["']([^"']{1,200})/i
const valueAttribute = /\svalue=(?:"([^"]+)|'([^']+))/di

/** Finds `<password>x</password>`, and values that a `name` or `key` attribute or element labels. */
export function* xmlSecrets(text: string): Generator<Span> {
  /** An element without an end tag is a placeholder, as in `login <password>`. */
  const open = new Map<string, Omit<Span, 'end'>>()
  let label = ''
  let textStart = 0
  for (const { 0: tag, 1: slash, 2: element = '', 3: attributes = '', index } of matchesOf(
    text,
    tags,
  )) {
    const start = index + tag.length
    if (slash) {
      const secret = open.get(element)
      open.delete(element)
      if (secret && index > secret.start) yield { ...secret, end: index }
      const isLabel = /^(?:[\w-]+-)?(?:name|key)$/i.test(element)
      label = isLabel ? text.slice(textStart, index).slice(-maxNameLength) : ''
    } else {
      const isValue = /^(?:[\w-]+-)?(?:value|string)$/i.test(element)
      const name = `${element}/${labelAttribute.exec(attributes)?.[1] ?? (isValue ? label : '')}`
      const [, double, single] = valueAttribute.exec(tag)?.indices ?? []
      const [from, to] = double ?? single ?? []
      if (from !== undefined && to !== undefined && namesSecret(name, tag, from)) {
        yield { start: index + from, end: index + to, name }
      }
      const isNew = !tag.endsWith('/>') && !open.has(element)
      if (isNew && namesSecret(name, text, start)) open.set(element, { start, name })
    }
    textStart = start
  }
}
