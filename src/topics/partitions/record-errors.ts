import { hasCode, MetastoreError, messageOf } from '../../base/errors.js'
import { systemCodeOf } from '../../base/io-errors.js'
import type { ReplicaDamage } from './damage.js'

/** Returns the damage that an error from the record store shows, if any. */
export function damageOf(error: unknown, directory: string): ReplicaDamage | undefined {
  const isMissing = systemCodeOf(error instanceof MetastoreError ? error.cause : error) === 'ENOENT'
  if (!isMissing && !hasCode(error, 'data-corrupt')) return undefined
  return { file: directory, reason: messageOf(error) }
}
