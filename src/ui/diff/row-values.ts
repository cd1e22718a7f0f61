import { maskDiff, type ValuePair } from '../../domain/keys/secrets.js'
import { type Bytes, excerpt, shownValue, textOf } from '../base/bytes.js'
import { differOnlyInWhitespace, markWhitespace } from './whitespace.js'

export interface DiffValues extends ValuePair {
  /** The same key in the other folder of a copy or comparison. Either name can mark a secret. */
  readonly counterpart?: Bytes | undefined
}

const rowBytes = 200
/** Values that fit into half a row on a phone are shown from their start. */
const shortBytes = 16
/** How much of a common start is kept before the first difference. */
const contextBytes = 8

/** Both values on one line each, with secrets masked. Long ones start near their first difference. */
export function rowValues(key: Bytes, values: DiffValues): ValuePair {
  // A part of a value may not parse, which would hide its secrets from the search.
  const { before, after } = maskDiff(key, values, values.counterpart) ?? values
  const skipped = before === undefined || after === undefined ? 0 : skippedBytes(before, after)
  const isMarked = differOnlyInWhitespace(before && textOf(before), after && textOf(after))
  const line = (value: Bytes | undefined) => {
    if (value === undefined) return undefined
    if (value === '') return '(empty)'
    const part = excerpt(value.slice(skipped), rowBytes, shownValue)
    const text = isMarked ? markWhitespace(part) : part.replace(/\r\n?|\n/g, ' ↵ ')
    return skipped > 0 ? `…${text}` : text
  }
  return { before: line(before), after: line(after) }
}

function skippedBytes(one: Bytes, other: Bytes): number {
  if (one === other || Math.max(one.length, other.length) <= shortBytes) return 0
  let same = 0
  while (one[same] === other[same]) same++
  let start = same - contextBytes
  // Do not split a UTF-8 character.
  while (start > 0 && (one.charCodeAt(start) & 0xc0) === 0x80) start--
  return start > 1 ? start : 0
}
