// Chooses what a backup restores of each partition. A first pass verifies and measures, and the source then reads it again.

import { openObject, type Target } from '../../../archive/target/index.js'
import { hasCode, type MetastoreError } from '../../../base/errors/errors.js'
import { EtcdSnapshot } from '../../../store/backup/index.js'
import {
  type RecordsSource,
  type RecordsSummary,
  recordsPathOf,
  SavedTopics,
} from '../../../topics/backup/index.js'
import {
  epochIdOf,
  offsetOfEpoch,
  type SavedCopies,
  type SavedSpan,
  type Standings,
} from '../../../topics/controller/index.js'
import { type Cut, SpanMeter } from '../../../topics/partitions/index.js'
import { nameFile } from './restore.js'
import { readRuns } from './restore-topics.js'

/** The backups of one history. */
export interface SavedHistory {
  /** Newest first. */
  readonly snapshots: AsyncIterable<string> | Iterable<string>
}

export interface RecordsQuery {
  readonly target: Target
  /** Newest first. A later one is read only for partitions that a recovery has left out of those before. */
  readonly histories: readonly SavedHistory[]
  readonly wanted: Standings
  readonly untilMs?: number | undefined
  /** A snapshot that need not be read again. */
  readonly opened?: { readonly name: string } & Pick<RecordsSource, 'snapshot' | 'topics'>
  readonly signal: AbortSignal | undefined
}

/** The records beside one snapshot. */
export interface Base {
  readonly name: string
  readonly source: RecordsSource
  readonly summary: RecordsSummary
  readonly copies: ReadonlyMap<bigint, Copy>
}

interface Copy {
  readonly meter: SpanMeter
  readonly term: number
}

export interface RecordsPlan extends SavedCopies {
  /** The newest one that was read. */
  readonly base: Base | undefined
  /** Why newer records were not used. */
  readonly failures: readonly MetastoreError[]
}

export async function planRecords(query: RecordsQuery): Promise<RecordsPlan> {
  const failures: MetastoreError[] = []
  const open = new Map(query.wanted)
  const chosen = new Map<bigint, Copy>()
  const bases: Base[] = []
  for (const history of query.histories) {
    if (open.size === 0) break
    const base = await findBase({ ...query, wanted: open }, history, failures)
    if (base !== undefined) bases.push(base)
    for (const [id, { lineage }] of open) {
      const copy = base?.copies.get(id)
      if (copy !== undefined) chosen.set(id, copy)
      if (copy !== undefined || lineage === undefined) open.delete(id)
    }
  }
  const spans = new Map<bigint, SavedSpan>()
  for (const [id, { meter, term }] of chosen) spans.set(id, { ...meter.span, term })
  return {
    spans,
    failures,
    base: bases[0],
    async source(add) {
      for (const { source, copies } of bases)
        await readRuns(source, async (run) => (copies.has(run.groupId) ? add(run) : undefined))
    },
  }
}

/** Returns undefined for records that the partition does not descend from. */
function cutOf({ wanted, untilMs }: RecordsQuery, id: bigint, epoch: string): Cut | undefined {
  const standing = wanted.get(id)
  const offset = standing && offsetOfEpoch(standing.lineage, epoch)
  const limits = [untilMs, standing?.lineage?.hold?.untilMs].filter((ms) => ms !== undefined)
  return offset === undefined ? undefined : { offset, untilMs: Math.min(...limits) }
}

async function findBase(
  query: RecordsQuery,
  { snapshots }: SavedHistory,
  failures: MetastoreError[],
): Promise<Base | undefined> {
  const { target, signal } = query
  const names = new Set(await target.list('', { signal }))
  for await (const name of snapshots) {
    try {
      if (names.has(recordsPathOf(name))) return await readBase(query, name)
    } catch (error) {
      // Retention may have deleted the files meanwhile.
      if (hasCode(error, 'backup-not-found')) continue
      if (!hasCode(error, 'data-corrupt', 'backup-denied', 'backup-failed')) throw error
      failures.push(error)
    }
  }
  return undefined
}

async function readBase(query: RecordsQuery, name: string): Promise<Base> {
  const { target, opened, wanted, signal } = query
  const location = target.locate(name)
  // The records file names its partitions and its checksum by the snapshot.
  const readSnapshot = async () => {
    if (name === opened?.name) return opened
    const snapshot = await EtcdSnapshot.open(await openObject(target, name, { signal }))
    await snapshot.checkChecksum()
    return { snapshot, topics: await SavedTopics.read(snapshot) }
  }
  const saved = await readSnapshot().catch(nameFile(location))
  const files = { open: () => openObject(target, recordsPathOf(name), { signal }) }
  const source = { ...saved, files, path: recordsPathOf(location) }
  const standings = saved.topics.standings()
  const copies = new Map<bigint, Copy>()
  const summary = await readRuns(source, async ({ groupId, offset, batches, summary }) => {
    const own = standings.get(groupId)
    const epoch = epochIdOf(own?.lineage)
    const cut = summary && own?.topic === wanted.get(groupId)?.topic && cutOf(query, groupId, epoch)
    if (cut && own) {
      const meter = new SpanMeter(cut)
      meter.expire(offset)
      copies.set(groupId, { meter, term: own.placement.term })
    }
    copies.get(groupId)?.meter.add(offset, batches)
  })
  return { name, source, summary, copies }
}
