// Parses YAML as leniently as etcd's parser does, without interpreting scalars.

import { createRequire } from 'node:module'
import type { Document, LineCounter } from 'yaml'
import { excerpt } from '../../../base/encoding/quoting.js'
import {
  describePosition,
  unknownYamlAlias,
  yamlProblem,
} from '../../../base/encoding/syntax-problems.js'

/** Scalars keep their source text, so that `007` and `no` can be names. Null is a missing value. */
export type YamlValue = string | null | readonly YamlValue[] | YamlMap
export type YamlMap = ReadonlyMap<unknown, YamlValue>

export interface YamlDocument {
  /** With aliases and merge keys resolved. May contain cycles. */
  readonly contents: YamlValue
  /** Describes the parts of the text that `contents` omits. */
  readonly warnings: readonly string[]
}

/** Resolving an alias scans the document. */
const maxAliases = 100

/** Loaded lazily because most starts have no file, and loading takes 40 ms of CPU time. */
const yaml = () => createRequire(import.meta.url)('yaml') as typeof import('yaml')

/**
 * Parses the first document. The last value of a repeated key wins.
 * @throws an error whose message says what is wrong and where
 */
export function parseYaml(text: string): YamlDocument {
  const { LineCounter, isScalar, parseAllDocuments } = yaml()
  const lineCounter = new LineCounter()
  const options = { lineCounter, merge: true, prettyErrors: false, uniqueKeys: false }
  const [first, ...others] = parseAllDocuments(withPlainSpaces(text), options)
  if (first === undefined) return { contents: null, warnings: [] }
  const [error] = first.errors
  if (error !== undefined) throw syntaxError(yamlProblem(error), error.pos[0], lineCounter)
  const warnings = keepSourceText(first, lineCounter)
  const contents: YamlValue = first.toJS({ mapAsMap: true })
  const skipped = others.find(({ contents }) => !isScalar(contents) || contents.value !== null)
  if (skipped !== undefined) {
    const { line } = lineCounter.linePos(skipped.range[0])
    const problem = `only the first YAML document is read, and another starts at line ${line}`
    if (contents === null) throw new Error(problem)
    warnings.push(problem)
  }
  return { contents, warnings }
}

function syntaxError(problem: string, offset: number, lineCounter: LineCounter): Error {
  const { line, col } = lineCounter.linePos(offset)
  return new Error(`invalid YAML at ${describePosition({ line, column: col })}: ${problem}`)
}

/** A typo such as `token:abc` makes the value a part of the key, so that part is left out. */
export function shownKey(key: string): string {
  return excerpt(key.replace(/(?<=[:=]).+/s, '…'))
}

/**
 * YAML forbids indenting with tabs, and takes the no-break and zero-width spaces of text copied
 * from a web page as part of a key or value.
 */
function withPlainSpaces(text: string): string {
  // Beside lines that are indented with spaces, a tab stands for one level.
  const [margin = 0, ...widths] = (text.match(/^ *(?=[\w"'])/gm) ?? []).map(({ length }) => length)
  const tab = ' '.repeat(Math.min(8, widths.find((width) => width > margin) ?? 8))
  return text
    .replace(/^[\t\p{Zs}\u200b]+/gmu, (indent) =>
      indent
        .replaceAll('\u200b', '')
        .replace(/\p{Zs}/gu, ' ')
        .replaceAll('\t', tab),
    )
    .replace(/^( *(?:[\w-]+:|-))\u00a0+/gm, '$1 ')
}

/** Replaces the value of each scalar with its text. Returns a warning for each repeated key. */
function keepSourceText(document: Document, lineCounter: LineCounter): string[] {
  const { isScalar, visit } = yaml()
  const lineOf = (node: { range?: readonly number[] | null }) =>
    lineCounter.linePos(node.range?.[0] ?? 0).line
  const warnings: string[] = []
  let aliases = 0
  visit(document, {
    Alias(_, alias) {
      if (++aliases > maxAliases) throw new Error(`has more than ${maxAliases} YAML aliases`)
      if (alias.resolve(document) !== undefined) return
      throw syntaxError(unknownYamlAlias, alias.range?.[0] ?? 0, lineCounter)
    },
    Map(_, { items }) {
      const seen = new Set<unknown>()
      for (const { key } of items) {
        if (!isScalar(key)) continue
        if (seen.has(key.value)) {
          const name = shownKey(String(key.value))
          warnings.push(`${name} is repeated at line ${lineOf(key)}; the last value is used`)
        }
        seen.add(key.value)
      }
    },
    Scalar(_, node) {
      // The value of a merge key is a symbol.
      if (node.value === null || typeof node.value === 'symbol') return
      const text = node.source ?? String(node.value)
      node.value = node.type?.startsWith('BLOCK') ? text.trimEnd() : text
    },
  })
  return warnings
}
