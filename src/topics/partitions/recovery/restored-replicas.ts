import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import type { Random } from '../../../base/random.js'
import type { Clock } from '../../../base/time/clock.js'
import type { MemberId } from '../../../consensus/raft/index.js'
import type { RecordTransfer } from '../records/records.js'
import { DiskStorage, type PartitionStorageOptions } from '../storage.js'

/** A partition from a backup. All its replicas must be restored with the same values. */
export interface RestoredReplica {
  readonly id: bigint
  readonly replicas: readonly MemberId[]
  /** Undefined for a partition that starts empty. */
  readonly transfer: RecordTransfer | undefined
  readonly batches: AsyncIterable<readonly Buffer[]>
}

/**
 * Creates a member's partition storage in a new directory. Even with no replicas, the storage shows
 * that the member has lost none.
 * @throws MetastoreError `data-corrupt` if batches do not end at their transfer's end offset;
 * `no-space`, `disk-failed`
 */
export async function restoreReplicas(
  options: PartitionStorageOptions & { memberId: MemberId; random: Random; clock: Clock },
  replicas: AsyncIterable<RestoredReplica> | Iterable<RestoredReplica>,
): Promise<void> {
  const storage = await DiskStorage.open({ ...options, isNew: true })
  try {
    storage.attach(() => undefined)
    for await (const replica of replicas) await restoreReplica(storage, replica)
  } finally {
    await storage.close()
  }
}

async function restoreReplica(
  storage: DiskStorage,
  { id, replicas, transfer, batches }: RestoredReplica,
): Promise<void> {
  const stored = await storage.open({ id, replicas })
  invariant(!('damage' in stored), 'a new directory has no damaged replicas')
  if (transfer === undefined) return
  const { records } = stored
  await records.beginTransfer(transfer)
  for await (const some of batches) await records.addTransferred(transfer, some)
  if (!records.hasTransferred(transfer)) {
    const message = `a partition's records do not end at offset ${transfer.endOffset}`
    throw new MetastoreError('data-corrupt', message)
  }
  records.completeTransfer()
  // The records take a log index of their own, so that an empty replica never looks up to date.
  const snapshot = { ...stored.checkpoint, index: stored.checkpoint.index + 1 }
  await storage.append(id, {
    checkpoint: { snapshot, state: records.state, replacesLog: true },
    entries: [],
    hardState: { ...stored.hardState, commit: snapshot.index },
    mustSync: true,
  })
}
