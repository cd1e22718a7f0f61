import type { SkippedRevisions } from '../base/errors/error-fields.js'
import { hasCode } from '../base/errors/errors.js'
import { HistoryService } from '../wire/generated/services.js'
import { callHistory } from './history-calls.js'
import type { RemoteStore } from './transport/remote-store.js'

/**
 * Returns the revisions around `revision`, if a recovery skipped it and no compaction has passed it.
 * `key` is any key that the user may read.
 */
export async function findSkipped(
  rpc: Pick<RemoteStore, 'call'>,
  key: Buffer,
  revision: number,
): Promise<SkippedRevisions | undefined> {
  const request = { key, fromRevision: revision, toRevision: revision }
  try {
    await callHistory({ rpc }, HistoryService.diff, request, {})
    return undefined
  } catch (error) {
    if (!hasCode(error, 'compacted', 'future-revision', 'unimplemented')) throw error
    return error.fields?.skipped
  }
}
