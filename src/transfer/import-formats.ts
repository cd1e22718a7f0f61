// Decodes a file and reads it in a given format.

import { decodeText, isValidUnicode, undecodable } from '../base/encoding/text-decoding.js'
import { type Dump, readDump } from './dump-entries.js'
import { envEntries } from './env-file.js'
import { type FileEntry, ImportError, importLimits } from './file-entry.js'
import { nestedEntries, plainValue } from './nested-entries.js'
import type { Tree } from './tree.js'
import { fromText } from './utf8.js'

export const formatNames = {
  json: 'JSON',
  yaml: 'YAML',
  toml: 'TOML',
  properties: 'Java .properties',
  env: '.env',
} as const

export type ImportFormat = keyof typeof formatNames

export function isImportFormat(name: string): name is ImportFormat {
  return Object.hasOwn(formatNames, name)
}

export interface Source {
  readonly bytes: Uint8Array
  /** Invalid bytes are still in it, as {@link undecodable}. */
  readonly text: string
  /** The first line that is neither blank nor a `#` comment, without its indentation. */
  readonly firstLine: string
  readonly document: number | undefined
  /** Whether values are read as JSON text. */
  readonly typed: boolean
}

/** Keys that are relative to the prefix, or a dump of complete keys. */
export type Reading =
  | { readonly entries: Iterable<FileEntry>; readonly warnings?: readonly string[] }
  | Dump

export function sourceOf(bytes: Uint8Array, document?: number, typed = false): Source {
  checkSize(bytes, importLimits.bytes, '; split it')
  let text: string
  try {
    text = decodeText(bytes)
  } catch (error) {
    throw new ImportError((error as Error).message)
  }
  const firstLine = /^[^\S\n\u2028\u2029]*([^\s#].*)/m.exec(text)?.[1]
  if (firstLine === undefined) throw new ImportError('the file is empty')
  return { bytes, text, firstLine, document, typed }
}

export async function readAs(format: ImportFormat, source: Source): Promise<Reading> {
  const { text, document = 1 } = source
  if (format !== 'yaml' && document !== 1) {
    throw new ImportError(`there is no document ${document}: only YAML files have several`)
  }
  if (format === 'properties') {
    const reading = await readProperties(source)
    return { ...reading, entries: textEntries(reading.entries, source) }
  }
  if (format === 'env')
    return { entries: textEntries(envEntries(decodedText(source), source.bytes), source) }
  const root = await readTree(format, source)
  const dump = readDump(root, () => lineAt(text, text.length - 1))
  if (dump !== undefined) return dump
  if (root.kind === 'mapping') return { entries: nestedEntries(root, source.typed) }
  const found = root.kind === 'list' ? 'an array' : 'a single value'
  throw new ImportError(`expected keys with values, found ${found}`, root.line)
}

/** Yields the entries of a format whose only type is text. */
export function* textEntries(
  entries: Iterable<FileEntry>,
  { typed }: Source,
): Generator<FileEntry> {
  // JSON escapes only ASCII, so the bytes need no decoding.
  for (const entry of entries)
    yield typed ? { ...entry, value: JSON.stringify(entry.value) } : entry
}

/**
 * Reads a JSON or YAML file, such as a schema, as JavaScript values.
 * @throws ImportError
 */
export async function readDocument(bytes: Uint8Array, name: string): Promise<unknown> {
  const source = sourceOf(bytes)
  const isJson = !/\.ya?ml$/i.test(name) && /^(?:[{[]|\/[/*])/.test(source.firstLine)
  return plainValue(await readTree(isJson ? 'json' : 'yaml', source))
}

async function readTree(format: 'json' | 'yaml' | 'toml', source: Source): Promise<Tree> {
  const { bytes } = source
  const text = decodedText(source)
  let root: Tree | undefined
  if (format === 'json') root = (await import('./json-tree.js')).parseJsonTree(text)
  else if (format === 'toml') {
    checkSize(bytes, importLimits.tomlBytes, ' for TOML; use JSON')
    root = (await import('./toml-tree.js')).parseTomlTree(text)
  } else {
    checkSize(bytes, importLimits.yamlBytes, ' for YAML; use JSON')
    root = (await import('./yaml-tree.js')).parseYamlTree(text, source.document)
  }
  if (root === undefined) throw new ImportError('the file is empty')
  return root
}

function decodedText(source: Source): string {
  const { text } = source
  if (isDecoded(source)) return text
  throw encodingError(lineAt(text, text.indexOf(undecodable)))
}

/** Falls back from UTF-8 to ISO 8859-1, as Java's resource bundles do. */
async function readProperties(source: Source): Promise<Reading> {
  if (isXml(source)) throw unsupported('XML')
  const { parseProperties } = await import('./properties-file.js')
  const unicode = parseProperties(source.text)
  if (isDecoded(source)) return unicode
  const mark = fromText(undecodable)
  const invalid = unicode.entries.find(({ key, value }) => (key + value).includes(mark))
  if (invalid === undefined) return unicode
  let latin1 = ''
  for (let at = 0; at < source.bytes.length; at += 8192) {
    latin1 += String.fromCharCode(...source.bytes.subarray(at, at + 8192))
  }
  // These bytes are control characters in ISO 8859-1, so they reveal another or a mixed encoding.
  const isOther = /[\0\x80-\x9f]|[\xc2\xc3][\xa0-\xbf]|^\xef\xbb\xbf/.test(latin1)
  if (isOther) throw encodingError(invalid.line)
  const { entries, warnings } = parseProperties(latin1.replace(/\r\n?/g, '\n'))
  const warning = `line ${invalid.line} is not UTF-8, so the file is read as ISO 8859-1, as in Java`
  return { entries, warnings: [warning, ...warnings] }
}

export function isXml({ firstLine }: Source): boolean {
  return /^<(?:\?xml|!--|!DOCTYPE|[\w:.-]+(?:\/?>(?!:\s)|\s+[\w:.-]+=|\s*$))/i.test(firstLine)
}

export function unsupported(format: string): ImportError {
  const names = Object.values(formatNames).join(', ')
  return new ImportError(`${format} is not supported; convert the file to one of: ${names}`)
}

function isDecoded({ text, bytes }: Source): boolean {
  return !text.includes(undecodable) || isValidUnicode(bytes)
}

function encodingError(line: number): ImportError {
  return new ImportError('invalid character encoding; save the file as UTF-8', line)
}

function checkSize({ length }: Uint8Array, limit: number, advice: string): void {
  if (length <= limit) return
  throw new ImportError(`the file exceeds the limit of ${limit / 1024 ** 2} MiB${advice}`)
}

function lineAt(text: string, offset: number): number {
  let line = 1
  for (let at = 0; at < offset; at++) if (text[at] === '\n') line++
  return line
}
