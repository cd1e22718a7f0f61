import { join } from 'node:path'
import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { toHexId } from '../../../base/ids.js'
import type { LogPosition, MemberId } from '../../../consensus/raft/index.js'
import { configurationsFrom, type GroupLog, longer } from '../group-log.js'
import { RecordFiles } from '../records/record-files.js'
import { type Cut, SpanMeter } from '../records/record-span.js'
import type { RecordBatch } from '../records/record-store.js'
import { Records } from '../records/records.js'
import { Inventory } from './inventory.js'
import { historyOf } from './rebuild-plan.js'
import { merged, readableBatches, replay } from './salvage.js'
import { readAsideLog, readRemains } from './set-aside.js'

/** Reads a stopped replica without changing it. Its whole log counts, because any entry may have been acknowledged. */
export class ReplicaCopy {
  /** The end of its log. */
  readonly last: LogPosition
  /** Whether it still has all of its Raft state. */
  readonly isIntact: boolean
  /** Each set of voters that may have been in effect last. */
  readonly voterSets: readonly (readonly MemberId[])[]
  readonly committedOffset: number
  /** The offsets and producers according to its log. */
  readonly records: Pick<Records, 'firstOffset' | 'endOffset' | 'summary'>
  readonly #readFiles: () => AsyncIterator<RecordBatch>
  readonly #logged: readonly RecordBatch[]

  constructor(
    fileSystem: FileSystem,
    folder: string,
    log: GroupLog | undefined,
    isMarked: boolean,
  ) {
    const { checkpoint, entries = [], currentHardState: { commit = 0 } = {} } = log ?? {}
    const records = new Records(new RecordFiles(fileSystem, folder), checkpoint?.state)
    const { placed, missing, committedOffset } = replay(records, log)
    const { index = 0, term = 0 } = entries.at(-1) ?? checkpoint?.snapshot ?? {}
    this.last = { index, term }
    this.isIntact = !isMarked && checkpoint !== undefined && missing === 0 && commit <= index
    const open = entries.filter((each) => each.kind === 'configuration' && each.index > commit)
    this.voterSets = (
      checkpoint ? configurationsFrom(checkpoint.snapshot.configuration, entries) : []
    )
      .slice(-1 - open.length)
      .flatMap(({ voters, votersOutgoing }) => [voters, votersOutgoing])
      .filter(({ length }) => length > 0)
    this.committedOffset = committedOffset
    this.records = records
    this.#logged = placed
    // After an accepted loss, files that were set aside may belong to the abandoned history.
    this.#readFiles = () => readableBatches(fileSystem, folder, isMarked && historyOf(term) === 0)
  }

  /** The readable batches in offset order, some of them twice. */
  async *batches(signal: CancelSignal): AsyncGenerator<RecordBatch> {
    for await (const batch of merged([this.#readFiles(), this.#logged.values()])) {
      if (signal.aborted) throw signal.reason
      // An interrupted transfer leaves more in the files than the replica has.
      if (this.isIntact && batch.baseOffset >= this.records.endOffset) return
      yield batch
    }
  }

  /** Reads and verifies all records. @param firstOffset is where retention has left off */
  async measure(
    cut: Cut,
    signal: CancelSignal,
    firstOffset = this.records.firstOffset,
  ): Promise<SpanMeter> {
    const meter = new SpanMeter(cut)
    meter.expire(firstOffset)
    for await (const { baseOffset, data } of this.batches(signal)) meter.add(baseOffset, [data])
    meter.reach(this.records.endOffset)
    return meter
  }
}

/** Reads what is left of the replicas in a partition directory that no member is using. */
export async function readReplicaCopies(
  fileSystem: FileSystem,
  directory: string,
): Promise<Map<bigint, ReplicaCopy>> {
  const inventory = await Inventory.read(fileSystem, `${directory}.inventory`)
  const readLog = (number: number) => readAsideLog(fileSystem, join(directory, 'log'), number)
  const current = await readLog(0)
  const logs = new Map([[0, current]])
  const copies = new Map<bigint, ReplicaCopy>()
  for (const id of new Set([...inventory.replicas.keys(), ...current.keys()])) {
    const folder = join(directory, 'records', toHexId(id))
    const mark = inventory.markOf(id)
    let log = current.get(id)
    if (mark !== undefined) {
      const aside = logs.get(mark.asideLog) ?? (await readLog(mark.asideLog))
      logs.set(mark.asideLog, aside)
      log = longer(longer(aside.get(id), await readRemains(fileSystem, folder)), log)
    }
    copies.set(id, new ReplicaCopy(fileSystem, folder, log, mark !== undefined))
  }
  return copies
}
