// Serves History.Revision. It takes no key range, so it cannot be used to probe for key names.

import { readCanceledError } from '../../base/async/cancel-signal.js'
import { type ByteString, fromByteString, toByteString } from '../../base/encoding/bytes.js'
import { errorCatalogue } from '../../base/errors/error-catalogue.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Event, RevisionResponse } from '../../wire/index.js'
import {
  readRevisedKeys,
  requireUndoable,
  revisionLimits,
  revisionTooLarge,
  singleKey,
} from '../mvcc/index.js'
import type { ReadTurns } from '../mvcc/steps.js'
import type { CallerOptions } from '../store.js'
import { checkRevision, type RollbackParts } from './rollbacks.js'

/** See {@link StoreHistory.revision}. */
export async function readRevisionContents(
  { node, state, reads, headers }: RollbackParts,
  revision: number,
  options: CallerOptions,
): Promise<RevisionResponse> {
  checkRevision('revision', revision, 1)
  await node.readIndex(options)
  return reads.scan(async (share) => {
    const { keyValues } = state
    keyValues.auth.require(options.caller, 'user')
    requireUndoable(revision, keyValues)
    const { keys, isComplete } = await scanKeys(
      keyValues,
      revision,
      options,
      reads.turnsOf(options),
    )
    if (!keys.every((key) => keyValues.auth.mayRead(options.caller, singleKey(key)))) {
      const detail = `revision ${revision} changed keys that this user cannot read`
      const message = `${errorCatalogue['permission-denied'].message}: ${detail}`
      throw new MetastoreError('permission-denied', message)
    }
    if (!isComplete) throw revisionTooLarge(revision)
    const header = headers.at(state.revision)
    const request = { revision, keys: keys.sort().map(fromByteString) }
    const contents = await keyValues.compare(readRevisedKeys, request, share)
    return RevisionResponse.create({ ...contents, header })
  }, options)
}

/** Stops just past the limits. */
async function scanKeys(
  keyValues: RollbackParts['state']['keyValues'],
  revision: number,
  { signal }: CallerOptions,
  turns: ReadTurns,
): Promise<{ keys: ByteString[]; isComplete: boolean }> {
  const keys = new Set<ByteString>()
  let bytes = 0
  const fits = () => keys.size <= revisionLimits.keys && bytes <= revisionLimits.bytes
  const visit = ({ kv }: Event): boolean => {
    if (signal?.aborted) throw readCanceledError(signal.reason)
    keys.add(toByteString(kv.key))
    bytes += kv.key.length + kv.value.length
    return fits()
  }
  await keyValues.scan({ fromRevision: revision, toRevision: revision, visit }, turns)
  return { keys: [...keys], isComplete: fits() }
}
