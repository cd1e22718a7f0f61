import { Command } from '../../wire/index.js'

/**
 * etcd applies the size limit to its own encoding of a write, which adds this overhead. Counting it
 * too makes both servers accept and reject exactly the same requests.
 */
const encodingOverheadBytes = 13

/** The header and the stamp are not counted: the limit is the same for all users. */
export function isTooLarge(
  encodedBytes: number,
  { header, stamp }: Command,
  maxBytes: number,
): boolean {
  const excessBytes = encodedBytes + encodingOverheadBytes - maxBytes
  if (excessBytes <= 0) return false
  return excessBytes > Command.encode(Object.assign(Command.create(), { header, stamp })).length
}
