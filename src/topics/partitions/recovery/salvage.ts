import { join } from 'node:path'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { asBuffer } from '../../../base/encoding/bytes.js'
import type { Entry } from '../../../consensus/raft/index.js'
import type { GroupLog } from '../group-log.js'
import { readDamagedFile, sizeOfDamagedFile } from '../records/read-errors.js'
import { countRecords, headerOf, isGap } from '../records/record-batch.js'
import { intactBatchesIn, RecordFiles } from '../records/record-files.js'
import { endOffsetOf, type RecordBatch } from '../records/record-store.js'
import { producersIn, Records } from '../records/records.js'
import { RecordsBuilder } from '../records/records-builder.js'
import { asideNumberOf, namesIn, setRecordsAside } from './set-aside.js'

/** What the other replicas of a lost partition contribute. */
export interface SalvageExtras {
  /** The lowest term in which the salvaged replica may start. */
  readonly term: number
  /** Offsets before this one have been used. */
  readonly endOffset: number
  /** The batches of an intact replica, in offset order. */
  readonly batches: AsyncIterator<RecordBatch> | undefined
  /** The readable batches of other damaged replicas, each in offset order. */
  readonly remains?: readonly AsyncIterator<RecordBatch>[] | undefined
}

/** What is left of a damaged replica. */
export interface Remains {
  readonly term: number
  /** The offset after the last record that it is known to have had. */
  readonly endOffset: number
  /** Includes unreadable parts of its files. */
  readonly sizeBytes: number
}

/** An append has at most 8 MiB, and a record takes at least 4 bytes. */
const maxRecordsPerEntry = 2 * 1024 * 1024

interface UnplacedBatch {
  readonly data: Buffer
  /** How many earlier log entries are missing. */
  readonly missing: number
}

interface Replay {
  readonly placed: readonly RecordBatch[]
  readonly unplaced: readonly UnplacedBatch[]
  /** How many entries the log lacks. */
  readonly missing: number
  /** The records before it are known to be committed. */
  readonly committedOffset: number
}

/**
 * Copies every readable batch of a damaged replica into new record files, at its original offset.
 * Lost records between and after them become gaps. The old files are left set aside.
 */
export async function salvageRecords(
  fileSystem: FileSystem,
  folder: string,
  log: GroupLog | undefined,
  extras?: SalvageExtras,
): Promise<Records> {
  await setRecordsAside(fileSystem, folder)
  const replayed = new Records(new RecordFiles(fileSystem, folder), log?.checkpoint?.state)
  const { placed, unplaced } = replay(replayed, log)
  const copy = new RecordsBuilder(new RecordFiles(fileSystem, folder), replayed.firstOffset)
  const names = (await namesIn(fileSystem, folder)).filter((name) => asideNumberOf(name) > 0)
  const sources = [...copiesAmong(fileSystem, folder, names), ...(extras?.remains ?? [])]
  let knownEnd = replayed.endOffset
  let last: Buffer | undefined
  for await (const batch of merged([extras?.batches ?? [].values(), ...sources, placed.values()])) {
    knownEnd = Math.max(knownEnd, endOffsetOf(batch))
    if (!isGap(batch.data) && (await copy.add(batch))) last = batch.data
  }
  for (const batch of place(unplaced, knownEnd, last)) {
    await copy.add(batch)
    knownEnd = endOffsetOf(batch)
  }
  return copy.finish(Math.max(knownEnd, extras?.endOffset ?? 0), producersIn(replayed.summary))
}

/** The batches that pass their checksum in a damaged replica's files, in offset order. */
export async function* readableBatches(
  fileSystem: FileSystem,
  folder: string,
  includesAside: boolean,
): AsyncGenerator<RecordBatch> {
  const names = (await namesIn(fileSystem, folder)).filter((name) => {
    return name.includes('.records') && (includesAside || asideNumberOf(name) === 0)
  })
  for await (const batch of merged(copiesAmong(fileSystem, folder, names))) {
    if (!isGap(batch.data)) yield batch
  }
}

/** Files that were set aside together form one copy, as do the live files. */
function copiesAmong(fileSystem: FileSystem, folder: string, names: readonly string[]) {
  return [...new Set(names.map(asideNumberOf))].map((number) => {
    const paths = names.filter((name) => asideNumberOf(name) === number)
    return batchesOf(fileSystem, folder, paths)
  })
}

/** The offset after the last record that {@link salvageRecords} would keep at a known offset. */
async function salvageableEnd(
  fileSystem: FileSystem,
  folder: string,
  log: GroupLog | undefined,
): Promise<number> {
  const replayed = new Records(new RecordFiles(fileSystem, folder), log?.checkpoint?.state)
  const last = replay(replayed, log).placed.at(-1)
  let end = last === undefined ? 0 : endOffsetOf(last)
  const names = (await namesIn(fileSystem, folder)).filter((name) => name.includes('.records'))
  for await (const batch of batchesOf(fileSystem, folder, names.slice(-2))) {
    end = Math.max(end, endOffsetOf(batch))
  }
  return end
}

export async function remainsOf(
  fileSystem: FileSystem,
  folder: string,
  log: GroupLog | undefined,
): Promise<Remains> {
  const replayed = new Records(new RecordFiles(fileSystem, folder), log?.checkpoint?.state)
  replay(replayed, log)
  let sizeBytes = (log?.entries ?? []).reduce((sum, { data }) => sum + data.length, 0)
  for (const name of await namesIn(fileSystem, folder)) {
    if (!name.includes('.records')) continue
    sizeBytes += await sizeOfDamagedFile(fileSystem, join(folder, name))
  }
  const endOffset = Math.max(replayed.endOffset, await salvageableEnd(fileSystem, folder, log))
  return { term: log?.currentHardState.term ?? 0, endOffset, sizeBytes }
}

/**
 * Applies the entries that follow the checkpoint. The offsets of batches after a missing entry are
 * unknown, so these are `unplaced`.
 */
export function replay(records: Records, log: GroupLog | undefined): Replay {
  const placed: RecordBatch[] = []
  const unplaced: UnplacedBatch[] = []
  // Every group starts empty after index 1.
  let previous = log?.checkpoint?.snapshot.index ?? 1
  let missing = 0
  let committedOffset = records.endOffset
  for (const entry of log?.entries ?? []) {
    missing += Math.max(0, entry.index - previous - 1)
    previous = entry.index
    if (!hasData(entry)) continue
    const data = asBuffer(entry.data)
    const baseOffset = records.endOffset
    if (missing === 0) records.add(data)
    else if (countRecords(data) > 0) unplaced.push({ data, missing })
    if (records.endOffset > baseOffset) placed.push({ baseOffset, data })
    if (entry.index <= (log?.currentHardState.commit ?? 0)) committedOffset = records.endOffset
  }
  return { placed, unplaced, missing, committedOffset }
}

function hasData({ kind, data }: Entry): boolean {
  return kind === 'normal' && data.length > 0
}

/**
 * Places batches from `offset` onward, beyond any offset that the missing entries may have used.
 * Omits retried appends, and batches up to `last`, which the record files already had.
 */
function* place(
  batches: readonly UnplacedBatch[],
  offset: number,
  last: Buffer | undefined,
): Generator<RecordBatch> {
  const copied = last === undefined ? -1 : batches.findIndex(({ data }) => data.equals(last))
  const covered = batches[copied]?.missing ?? 0
  const sequences = new Map<bigint, number>()
  let next = offset
  for (const [at, { data, missing }] of batches.entries()) {
    const { producerId, sequence, count } = headerOf(data)
    if (producerId !== 0n && sequence < (sequences.get(producerId) ?? 0)) continue
    sequences.set(producerId, sequence + 1)
    if (at <= copied) continue
    yield { baseOffset: next + (missing - covered) * maxRecordsPerEntry, data }
    next += count
  }
}

async function* batchesOf(fileSystem: FileSystem, folder: string, names: readonly string[]) {
  for (const name of names) {
    const file = await readDamagedFile(fileSystem, join(folder, name))
    yield* intactBatchesIn(file, Number.parseInt(name, 16))
  }
}

/** Merges sources that are each in offset order. */
export async function* merged(
  sources: readonly (AsyncIterator<RecordBatch> | Iterator<RecordBatch>)[],
): AsyncGenerator<RecordBatch> {
  const heads: (RecordBatch | undefined)[] = []
  for (const source of sources) heads.push((await source.next()).value)
  for (;;) {
    const offsets = heads.map((head) => head?.baseOffset ?? Number.POSITIVE_INFINITY)
    const at = offsets.indexOf(Math.min(...offsets))
    const head = heads[at]
    if (head === undefined) return
    yield head
    heads[at] = (await sources[at]?.next())?.value
  }
}
