import type { ByteString } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { StoredSetting } from '../../../domain/rules/schema-checker.js'
import type { PrefixSchema } from '../../../wire/index.js'
import type { KeyReader } from '../reads/key-reader.js'
import type { Readable } from '../reads/range.js'
import type { Steps } from '../steps.js'

/**
 * Reads the settings under a prefix at `readable.revision`, in key order.
 * @throws Rejection `schema-check-failed` if they exceed `ruleLimits`
 */
export function readSettings(
  _reader: KeyReader,
  _readable: Readable,
  _prefix: ByteString,
): Steps<StoredSetting[]> {
  // SKELETON(145, A)
  throw new MetastoreError('unimplemented')
}

/** For `ChangeRule.settings_digest`. */
export function digestOfSettings(_settings: readonly StoredSetting[]): Buffer {
  // SKELETON(145, A)
  throw new MetastoreError('unimplemented')
}

/** A hexadecimal SHA-256 of the files' names and contents. */
export function digestOfSchema(_schema: PrefixSchema): string {
  // SKELETON(145, A)
  throw new MetastoreError('unimplemented')
}
