import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Job } from '../../base/async/jobs.js'
import { essentialTopicController } from '../../base/caller.js'
import { offsetsFolder, withoutOffsets } from '../../domain/keys/consumer-offsets.js'
import { isAtRevision, type RequestOp } from '../../wire/index.js'
import { startBrokerJob } from './broker-jobs.js'
import type { BrokerContext } from './context.js'
import { offsetKeys, updateOffsets } from './metadata/consumer-keys.js'
import type { Metadata } from './metadata/metadata.js'
import { type Deletion, deletionKey, encodeDeletion } from './metadata/metadata-schema.js'
import { put, remove, txn } from './metadata/requests.js'

/** A broker that misses more deletions sets the replicas of the oldest aside. */
const defaultMaxDeletions = 10_000

export interface SweeperOptions extends Pick<BrokerContext, 'store' | 'clock' | 'warnings'> {
  readonly metadata: Pick<Metadata, 'deletions'>
  /** How many deletion records are kept. */
  readonly maxDeletions?: number
}

/** Clears the consumer offsets of deleted topics, and drops old records. */
export function startSweeper(options: SweeperOptions): Job {
  return startBrokerJob('clearing the offsets of a deleted topic', options, (signal) =>
    sweep(options, signal),
  )
}

async function sweep(options: SweeperOptions, signal: CancelSignal): Promise<void> {
  const { store, metadata, maxDeletions = defaultMaxDeletions } = options
  const all = [...metadata.deletions.values()]
  const pending = all.filter(({ isSwept }) => !isSwept)
  if (pending.length === 0 && all.length <= maxDeletions) return
  for await (const key of offsetKeys(options, signal)) {
    const owners = pending.filter(({ name }) => key.includes(`${offsetsFolder}${name}/`))
    const clear = (value: string) =>
      withoutOffsets(
        value,
        owners.map(({ topicId }) => topicId),
      )
    if (owners.length > 0) await updateOffsets(options, key, clear, signal)
  }
  const change = ({ topicId, modRevision }: Deletion, operation: RequestOp) => {
    const request = txn([isAtRevision(deletionKey(topicId), modRevision)], [operation])
    return store.txn(request, { signal, caller: essentialTopicController })
  }
  all.sort((left, right) => right.revision - left.revision)
  for (const old of all.splice(maxDeletions)) await change(old, remove(deletionKey(old.topicId)))
  for (const each of all.filter(({ isSwept }) => !isSwept)) {
    await change(each, put(deletionKey(each.topicId), encodeDeletion({ ...each, isSwept: true })))
  }
}
