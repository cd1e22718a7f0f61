import { IncompleteDirectory } from '../../base/disk/directory-errors.js'
import { hasCode, type MetastoreError } from '../../base/errors/errors.js'

/** Data that was imported from etcd reports this as `data-lost`. */
export function isIncomplete(error: unknown): error is MetastoreError {
  return (hasCode(error, 'data-lost') ? error.cause : error) instanceof IncompleteDirectory
}

/**
 * Whether an error from opening a member's directories is one that `recover` repairs. After any
 * other, such as for wrong flags or permissions, the data may be intact and must stay in place.
 */
export function isDamage(error: unknown): error is MetastoreError {
  return isIncomplete(error) || hasCode(error, 'data-corrupt', 'log-corrupt')
}
