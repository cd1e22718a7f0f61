import type { ByteString } from '../../base/encoding/byte-string.js'

export interface SearchRange {
  readonly start: ByteString
  /** Exclusive. Undefined if the range has no upper bound. */
  readonly end: ByteString | undefined
}

/** The keys of `permissions`, in order and without overlaps. */
export function searchRangesOf(
  permissions: readonly { readonly key: ByteString; readonly end: ByteString }[],
): SearchRange[] {
  const ranges: SearchRange[] = []
  let covered = ''
  for (const { key, end } of [...permissions].sort((a, b) => (a.key < b.key ? -1 : 1))) {
    const start = key > covered ? key : covered
    if (end === '\0') return [...ranges, { start, end: undefined }]
    const bound = end || `${key}\0`
    if (bound <= start) continue
    ranges.push({ start, end: bound })
    covered = bound
  }
  return ranges
}
