/**
 * Bytes as a string of code units 0 to 255. JavaScript compares and hashes such strings natively,
 * in byte order, which is several times faster than using buffers as tree or map keys.
 */
export type ByteString = string

/**
 * Returns the exclusive upper bound of the strings that start with `prefix`, or undefined if there
 * is none.
 */
export function prefixEnd(prefix: ByteString): ByteString | undefined {
  for (let index = prefix.length - 1; index >= 0; index--) {
    const unit = prefix.charCodeAt(index)
    if (unit < 255) return prefix.slice(0, index) + String.fromCharCode(unit + 1)
  }
  return undefined
}
