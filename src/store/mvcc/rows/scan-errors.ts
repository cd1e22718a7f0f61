import { MetastoreError } from '../../../base/errors/errors.js'

/** The rows are stored, but a scan did not return them. The data is intact, and a later scan may succeed. */
export function skippedRowsError(what: string): MetastoreError {
  return new MetastoreError('disk-failed', `reading stored data failed: a scan skipped ${what}`)
}

/** Neither a scan nor a lookup finds rows that must exist. */
export function lostRowsError(revision: number): MetastoreError {
  const message = `stored data is damaged: a change of revision ${revision} is missing`
  return new MetastoreError('data-corrupt', message)
}
