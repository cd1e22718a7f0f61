import type { ReplicaDamage } from '../../../src/topics/partitions/damage.js'
import { encodeRecords } from '../../../src/topics/partitions/records/record-batch.js'
import type { Records } from '../../../src/topics/partitions/records/records.js'
import { DiskStorage, type StoredReplica } from '../../../src/topics/partitions/storage.js'
import { SimulatedClock } from '../../sim/simulated-clock.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { SimulatedProcess } from '../../sim/world/process.js'
import { seededRandom } from '../../support/seeded-random.js'

export const group = { id: 7n, replicas: [1n], hadLeader: true }
export const logFolder = '/partitions/log'
export const recordFolder = '/partitions/records/0000000000000007'
export const inventoryPath = '/partitions.inventory'

/** One member's partition storage, written as a single replica would. Each record is its offset. */
export class StoredPartitions {
  readonly clock = new SimulatedClock()
  readonly disk: SimulatedDisk
  readonly reported: ReplicaDamage[] = []
  readonly rewrites: ReplicaDamage[] = []
  storage!: DiskStorage
  replica!: StoredReplica
  readonly #random
  #process: SimulatedProcess | undefined
  #index = 1

  constructor(seed = 1) {
    this.#random = seededRandom(seed)
    this.disk = new SimulatedDisk(this.clock, this.#random)
  }

  /** Records 0 to 29 are in three record files, and 30 to 49 only in the log's later segments. */
  static async filled(): Promise<StoredPartitions> {
    const stored = new StoredPartitions()
    await stored.start(true)
    await stored.open()
    for (let file = 0; file < 3; file++) {
      await stored.append(10)
      await stored.checkpoint()
    }
    await stored.append(20)
    return stored
  }

  async start(isNew = false, maxSealedBytes = 1024 * 1024, recordFileBytes = 1000): Promise<void> {
    const process = new SimulatedProcess(this.clock, 1)
    this.#process = process
    this.disk.handTo(process)
    const sizes = { segmentBytes: 12 * 1024, recordFileBytes, maxSealedBytes }
    const place = { fileSystem: this.disk, directory: '/partitions', memberId: 1n }
    this.storage = await this.clock.complete(
      DiskStorage.open({ ...place, ...sizes, isNew, random: this.#random, clock: process }),
    )
    this.storage.attach(() => undefined, {
      damaged: (_id, damage) => void this.reported.push(damage),
      logRewritten: (damage) => void this.rewrites.push(damage),
    })
  }

  /** Returns the damage, or replays the log. */
  async open(): Promise<ReplicaDamage | undefined> {
    const opened = await this.clock.complete(this.storage.open(group))
    if ('damage' in opened) return opened.damage
    this.#use(opened)
    return undefined
  }

  async restart(): Promise<ReplicaDamage | undefined> {
    await this.start()
    return this.open()
  }

  async salvage(): Promise<void> {
    this.#use(await this.clock.complete(this.storage.salvage(group)))
  }

  stop(): Promise<void> {
    return this.clock.complete(this.storage.close())
  }

  losePower(): void {
    this.#process?.end()
    this.disk.losePower()
  }

  async append(count: number): Promise<void> {
    for (let left = count; left > 0; left--) await this.clock.complete(this.appendOne())
  }

  async appendOne(): Promise<void> {
    const { records, hardState } = this.replica
    const record = Buffer.from(`${records.endOffset}`.padEnd(1000))
    const data = encodeRecords([record], { producerId: 0n, sequence: 0 }, 0)
    const entries = [{ index: ++this.#index, term: 1, kind: 'normal', data }] as const
    await this.storage.append(group.id, { entries, hardState, mustSync: true })
    records.add(data)
  }

  checkpoint(): Promise<void> {
    return this.clock.complete(this.makeCheckpoint())
  }

  async makeCheckpoint(): Promise<void> {
    const { records, checkpoint: first } = this.replica
    const { captured: index, state, firstOffset } = await records.flush(() => this.#index)
    const checkpoint = { snapshot: { ...first, index }, state, replacesLog: false }
    const write = { checkpoint, entries: [], hardState: undefined, mustSync: true }
    await this.storage.append(group.id, write)
    await records.reclaimBefore(firstOffset)
  }

  /** Returns each record's offset and the number in it. */
  read(): Promise<[number, number][]> {
    return this.clock.complete(readAll(this.replica.records))
  }

  segments(): string[] {
    return this.disk.filesUnder(logFolder).filter((path) => path.endsWith('.log'))
  }

  /** Durably replaces a file's content. */
  change(path: string, change: (content: Buffer) => Buffer): void {
    const content = Buffer.from(this.disk.copy(path).get(path) as Buffer)
    this.disk.restore(path, new Map([[path, change(content)]]))
  }

  /** Overwrites a byte of the record with this number, in the first file of `folder` that has it. */
  corrupt(folder: string, record: number): string {
    const text = `\0\0${record}     `
    const [path, content] = [...this.disk.copy(folder)].find(([, found]) => {
      return found !== 'directory' && found.includes(text)
    }) as [string, Buffer]
    const at = content.indexOf(text) + text.length
    this.change(path, (bytes) => bytes.fill('!', at, at + 1))
    return path
  }

  #use(replica: StoredReplica): void {
    this.replica = replica
    for (const { data } of replica.entries) replica.records.add(Buffer.from(data))
    this.#index = replica.entries.at(-1)?.index ?? replica.checkpoint.index
  }
}

async function readAll(records: Records): Promise<[number, number][]> {
  const all: [number, number][] = []
  for (let offset = records.firstOffset; offset < records.endOffset;) {
    const read = await records.read(offset, {})
    const first = read.nextOffset - read.records.length
    for (const [at, record] of read.records.entries()) all.push([first + at, Number(`${record}`)])
    offset = read.nextOffset
  }
  return all
}

/** The result of {@link StoredPartitions.read} for the records from `first` up to `end`. */
export function range(first: number, end: number): [number, number][] {
  return Array.from({ length: end - first }, (_, at) => [first + at, first + at])
}
