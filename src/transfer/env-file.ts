// Parses .env files. dotenv and util.parseEnv skip malformed lines and report no positions.

import { quote } from '../base/encoding/quoting.js'
import { describePosition, positionAt } from '../base/encoding/syntax-problems.js'
import { originalLineBreaks } from '../base/encoding/text-decoding.js'
import { escapedForExpansion, unescapeQuoted } from './env-escapes.js'
import { type FileEntry, ImportError } from './file-entry.js'
import { encodeText } from './tree.js'

const assignment = /^\s*(?:export\s+)?([\p{L}\p{N}_./-]+)\s*=/u
const blank = /^\s*(?:#|$)/

export function isAssignment(line: string): boolean {
  return assignment.test(line)
}

/**
 * Yields the variables in order. References such as `$HOME` are not expanded.
 * @param bytes the file that `text` was decoded from
 */
export function* envEntries(text: string, bytes?: Uint8Array): Generator<FileEntry> {
  let breaks: string[] | undefined
  const endOfLine = (from: number) => {
    const end = text.indexOf('\n', from)
    return end < 0 ? text.length : end
  }
  for (let start = 0, line = 1; start < text.length; line++) {
    let end = endOfLine(start)
    const content = text.slice(start, end)
    if (!blank.test(content)) {
      const [head, name] = assignment.exec(content) ?? []
      if (head === undefined || name === undefined) {
        const problem = 'expected NAME=value; quote a value that has several lines'
        throw new ImportError(problem, positionAt(text, start + content.search(/\S/)))
      }
      const firstLine = line
      const rest = content.slice(head.length)
      let value: string
      let mark: string | undefined
      if (/^\s*["'`]/.test(rest)) {
        const open = end - rest.trimStart().length
        const close = closingQuote(text, open)
        if (close < 0) {
          const problem = `the quote after ${quote(head)} is never closed`
          throw new ImportError(problem, positionAt(text, open))
        }
        value = text.slice(open + 1, close)
        for (let at = end; at < close; at = endOfLine(at + 1)) line++
        end = endOfLine(close)
        if (!blank.test(text.slice(close + 1, end))) {
          const problem = `the value of ${quote(name)} has text after its closing quote at ${describePosition(positionAt(text, close))}`
          throw new ImportError(problem, positionAt(text, open))
        }
        if (line > firstLine && bytes !== undefined) {
          // If the assignment ends with a bare LF, a CR inside its quotes is data, as in sh.
          breaks ??= originalLineBreaks(bytes)
          const inside = breaks.slice(firstLine - 1, line - 1).values()
          if (breaks[line - 1] === '\n')
            value = value.replace(/\n/g, () => inside.next().value ?? '')
        }
        mark = text[open]
      } else {
        const comment = rest.search(/\s#/)
        value = (comment < 0 ? rest : rest.slice(0, comment)).trim()
      }
      const escaped = escapedForExpansion(value, mark)
      yield {
        key: encodeText(name, line),
        value: encodeText(mark === '"' ? unescapeQuoted(value) : value, line),
        line: firstLine,
        ...(escaped !== undefined && { escaped: encodeText(escaped, line) }),
      }
    }
    start = end + 1
  }
}

function closingQuote(text: string, open: number): number {
  const mark = text[open]
  for (let at = open + 1; at < text.length; at++) {
    if (text[at] === mark) return at
    if (mark === '"' && text[at] === '\\') at++
  }
  return -1
}
