import { invariant } from '../../../base/errors/errors.js'
import type { Random } from '../../../base/random.js'
import type { Clock } from '../../../base/time/clock.js'
import type { MemberId } from '../../../consensus/raft/index.js'
import { Producers } from '../records/producers.js'
import { headerOf } from '../records/record-batch.js'
import type { RecordSpan } from '../records/record-span.js'
import { producersIn } from '../records/records.js'
import { RecordsBuilder } from '../records/records-builder.js'
import { DiskStorage, type PartitionStorageOptions, type StoredReplica } from '../storage.js'

/** A partition from a backup or a copy. All its replicas must be restored with the same values. */
export interface RestoredReplica {
  readonly id: bigint
  readonly replicas: readonly MemberId[]
  /** Undefined for a partition that starts empty. */
  readonly span: Pick<RecordSpan, 'firstOffset' | 'endOffset'> | undefined
}

/** Consecutive batches of one partition. */
export interface RecordRun {
  readonly groupId: bigint
  readonly offset: number
  readonly batches: readonly Buffer[]
  /** Precedes all batches. It also knows the producers whose records have expired. */
  readonly summary?: Buffer | undefined
}

/** Passes each partition's runs in offset order. Runs may overlap, and partitions may interleave. */
export type RecordSource = (add: (run: RecordRun) => Promise<void>) => Promise<void>

/** For the unwritten batches of all partitions together. */
const maxPendingBytes = 16 * 1024 * 1024

/**
 * Creates a member's partition storage in a new directory. Even with no replicas, the storage shows
 * that the member has lost none.
 * @throws MetastoreError `no-space`, `disk-failed`, or an error of the source
 */
export async function restoreReplicas(
  options: PartitionStorageOptions & { memberId: MemberId; random: Random; clock: Clock },
  replicas: readonly RestoredReplica[],
  source: RecordSource | undefined,
): Promise<void> {
  const storage = await DiskStorage.open({ ...options, isNew: true })
  try {
    storage.attach(() => undefined)
    await fillReplicas(storage, replicas, source)
  } finally {
    await storage.close()
  }
}

interface Filling {
  readonly stored: StoredReplica
  readonly builder: RecordsBuilder
  readonly endOffset: number
  producers: Producers
}

/** Creates replicas in one pass over the source. Each is empty until it is complete. Records that the source lacks become gaps. */
export async function fillReplicas(
  storage: DiskStorage,
  replicas: readonly RestoredReplica[],
  source: RecordSource | undefined,
): Promise<void> {
  const fillings = new Map<bigint, Filling>()
  for (const { span, ...group } of replicas) {
    const stored = await storage.open(group)
    invariant(!('damage' in stored), 'a new replica is not damaged')
    if (span === undefined) continue
    const builder = new RecordsBuilder(storage.filesOf(group.id), span.firstOffset)
    fillings.set(group.id, { stored, builder, ...span, producers: new Producers() })
  }
  let pendingBytes = 0
  await source?.(async (run) => {
    const filling = fillings.get(run.groupId)
    if (filling !== undefined) await addRun(filling, run)
    // Skipped batches count too, because they share their buffers with the others.
    for (const { length } of run.batches) pendingBytes += length
    if (pendingBytes < maxPendingBytes) return
    for (const { builder } of fillings.values()) await builder.flush()
    pendingBytes = 0
  })
  for (const [id, { stored, builder, endOffset, producers }] of fillings) {
    const { state } = await builder.finish(endOffset, producers)
    // The records take a log index of their own, so that an empty replica never looks up to date.
    const snapshot = { ...stored.checkpoint, index: stored.checkpoint.index + 1 }
    await storage.append(id, {
      checkpoint: { snapshot, state, replacesLog: true },
      entries: [],
      hardState: { ...stored.hardState, commit: snapshot.index },
      mustSync: true,
    })
  }
}

async function addRun(filling: Filling, { offset, batches, summary }: RecordRun): Promise<void> {
  const saved = summary && producersIn(summary)
  if (saved?.areBefore(filling.endOffset)) filling.producers = saved
  let baseOffset = offset
  for (const data of batches) {
    const header = headerOf(data)
    if (baseOffset + header.count > filling.endOffset) return
    filling.producers.recall(header, baseOffset)
    await filling.builder.add({ baseOffset, data })
    baseOffset += header.count
  }
}
