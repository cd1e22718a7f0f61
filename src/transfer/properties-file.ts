// Reads .properties files as java.util.Properties does. The library differs from Java on malformed
// \u escapes and on some continuation lines, so those are handled here.

import { type Pair, parseLines } from 'dot-properties'
import { type Position, positionAt } from '../base/encoding/syntax-problems.js'
import { Allowance, type FileEntry, ImportError, importLimits } from './file-entry.js'
import { LastValues, nameOf } from './repeated-names.js'
import { encodeText } from './tree.js'

export interface Properties {
  readonly entries: readonly FileEntry[]
  readonly warnings: readonly string[]
  /** Whether every entry has `=` or `:`. Java also accepts a space or nothing, so almost any text. */
  readonly hasSeparators: boolean
}

export function parseProperties(text: string): Properties {
  const lines = new Allowance(importLimits.propertiesLines, 'lines')
  for (let at = text.indexOf('\n'), line = 1; at >= 0; at = text.indexOf('\n', at + 1)) {
    lines.use(1, line++)
  }
  const values = new LastValues()
  let line = 1
  let offset = 0
  let documentLine = 0
  let hasSeparators = true
  for (const node of parseLines(text, true)) {
    for (; offset < node.range[0]; offset++) if (text[offset] === '\n') line++
    const source = text.slice(offset, node.range.at(-1))
    if (node.type === 'COMMENT' && /^[#!]---\s*$/.test(source)) documentLine = line
    if (node.type !== 'PAIR') continue
    const joined = logicalLine(source, (at) => positionAt(text, offset + at))
    const pair = parseLines(joined, true)[0] as Pair
    hasSeparators &&= /[=:]/.test(pair.separator(joined) ?? '')
    const key = encodeText(pair.key, line)
    const value = encodeText(pair.value, line)
    const entry = { key, value, line, splitName: key.includes('/') ? key : undefined }
    const first = values.add(entry)
    if (first !== undefined && first.line < documentLine) {
      const problem = `${nameOf(entry)} is set again after the Spring document separator at line ${documentLine}; split the file there`
      throw new ImportError(problem, line)
    }
  }
  return { entries: values.entries, warnings: values.warnings('Java'), hasSeparators }
}

/** Joins continuation lines before escapes are read, as Java does. */
function logicalLine(source: string, locate: (offset: number) => Position): string {
  const joined = source.replace(/\\(?:\n[ \t\f]*|$|(.))/gs, (all, escaped) => (escaped ? all : ''))
  // The digits of an escape can continue on the next line.
  for (const { 0: sequence, index } of source.matchAll(
    /\\(?:u(?:(?:\\\n[ \t\f]*)*[\da-fA-F]){4}|.)/gs,
  )) {
    if (sequence !== '\\u') continue
    const position = locate(index)
    throw new ImportError('invalid \\u escape (write a backslash as \\\\)', position)
  }
  if (/^\\(?:\n|$)/.test(source)) {
    // Java's result depends on its version and on what follows.
    throw new ImportError('a backslash continues an empty line; remove it', locate(0))
  }
  return joined
}
