import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { Job } from '../../base/async/jobs.js'
import { essentialTopicController, program } from '../../base/caller.js'
import { offsetsFolder, withoutOffsets } from '../../base/keys/consumer-offsets.js'
import { pause } from '../../base/time/clock.js'
import { isAtRevision, type RequestOp } from '../../wire/index.js'
import { startBrokerJob } from './broker-jobs.js'
import type { BrokerContext } from './context.js'
import type { Metadata } from './metadata/metadata.js'
import { type Deletion, deletionKey, encodeDeletion } from './metadata/metadata-schema.js'
import { put, remove, txn } from './metadata/requests.js'

const keysPerPage = 1_000
const pagePauseMs = 10
/** A broker that misses more deletions sets the replicas of the oldest aside. */
const defaultMaxDeletions = 10_000
const zeroByte = Buffer.from([0])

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
    if (owners.length > 0) await clearOffsets(options, key, owners, signal)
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

/** Any prefix can be a client's namespace, so this reads the names of all keys. */
async function* offsetKeys(
  { store, clock }: SweeperOptions,
  signal: CancelSignal,
): AsyncGenerator<Buffer> {
  const page = { rangeEnd: zeroByte, limit: keysPerPage, keysOnly: true, serializable: true }
  for (let from = zeroByte; ; ) {
    const { kvs, more } = await store.range({ ...page, key: from }, { signal, caller: program })
    yield* kvs.map(({ key }) => key).filter((key) => key.includes(offsetsFolder))
    const last = kvs.at(-1)
    if (!more || last === undefined) return
    from = Buffer.concat([last.key, zeroByte])
    await pause(clock, pagePauseMs, signal)
    if (signal.aborted) throw signal.reason
  }
}

async function clearOffsets(
  { store }: SweeperOptions,
  key: Buffer,
  deletions: readonly Deletion[],
  signal: CancelSignal,
): Promise<void> {
  const topicIds = deletions.map(({ topicId }) => topicId)
  for (;;) {
    const [found] = (await store.range({ key }, { signal, caller: program })).kvs
    const cleared = found && withoutOffsets(found.value.toString(), topicIds)
    if (found === undefined || cleared === undefined) return
    const request = txn(
      [isAtRevision(key, found.modRevision)],
      [put(key, Buffer.from(cleared), found.lease)],
    )
    if ((await store.txn(request, { signal, caller: program })).succeeded) return
  }
}
