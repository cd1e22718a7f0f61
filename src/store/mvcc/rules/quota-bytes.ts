import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { KeyReader } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'

/** The cost of the readable puts under a prefix. Reads only the key index, whatever has been swept. */
export function countQuotaBytes(
  _reader: KeyReader,
  _readable: Readable,
  _prefix: ByteString,
): Steps<number> {
  // SKELETON(145, A)
  throw new MetastoreError('unimplemented')
}
