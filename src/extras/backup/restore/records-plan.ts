// Chooses what a backup restores of each partition. A first pass verifies and measures, and the source then reads it again.

import {
  RecordReader,
  type RecordRunId,
  recordRunKey,
  snapshotDateMs,
} from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import {
  type RecordsSource,
  type RecordsSummary,
  recordsPathOf,
} from '../../../topics/backup/index.js'
import {
  epochIdOf,
  offsetOfEpoch,
  type SavedCopies,
  type SavedSpan,
  type Standings,
} from '../../../topics/controller/index.js'
import {
  type Cut,
  historyStartOf,
  type RecordSource,
  SpanMeter,
} from '../../../topics/partitions/index.js'
import { type OpenedSnapshot, openStoredSnapshot, storedRecordsOf } from '../stored-records.js'
import { Chains, type Copy } from './record-chains.js'
import { nameFile } from './restore.js'
import { readRuns } from './restore-topics.js'

/** The backups of one history. */
export interface SavedHistory {
  /** Newest first. */
  readonly snapshots: AsyncIterable<string> | Iterable<string>
  /** Undefined without a continuous backup. */
  readonly timeline?: string | undefined
  /** Set if the catalogue may lack some of its backups, because a file could not be read. */
  readonly unreadable?: MetastoreError | undefined
}

export interface RecordsQuery {
  readonly target: Target
  /** Newest first. A later one is read only for partitions that a recovery has left out of those before. */
  readonly histories: readonly SavedHistory[]
  readonly wanted: Standings
  readonly untilMs?: number | undefined
  /** A snapshot that need not be read again. */
  readonly opened?: { readonly name: string } & OpenedSnapshot
  readonly signal: AbortSignal | undefined
}

/** The records beside one snapshot. */
export interface Base {
  readonly name: string
  readonly source: RecordsSource
  readonly summary: RecordsSummary
  readonly copies: ReadonlyMap<bigint, Copy>
}

export interface RecordsPlan extends SavedCopies {
  /** The newest one that was read. */
  readonly base: Base | undefined
  /** The damage for which newer snapshots, and segments, were not used. */
  readonly failures: readonly MetastoreError[]
  readonly damagedSegments: readonly MetastoreError[]
  /** The partitions that are only as recent as their snapshot. */
  readonly ofSnapshot: ReadonlySet<bigint>
  /** The time up to which each partition is known to have its records, or else when its chain began. */
  readonly currentMs: ReadonlyMap<bigint, number>
  /** The partitions that may have records from after the moment, because of a wrong clock. */
  readonly uncertain: readonly bigint[]
  /** The partitions that are known to lack records. */
  readonly incomplete: readonly bigint[]
}

/**
 * Does without damaged and missing files, but never without one that it fails to read: the offsets
 * of its records would be used again.
 * @throws MetastoreError an error of the target
 */
export async function planRecords(query: RecordsQuery): Promise<RecordsPlan> {
  const reader = new RecordReader(query.target, query.signal)
  const failures: MetastoreError[] = []
  const damagedSegments: MetastoreError[] = []
  const open = new Map(query.wanted)
  const chosen = new Map<bigint, Copy & { readonly history: SavedHistory; currentMs: number }>()
  const sources: RecordSource[] = []
  let newest: Base | undefined
  for (const history of query.histories) {
    if (open.size === 0) break
    if (history.unreadable !== undefined) throw history.unreadable
    const left = { ...query, wanted: new Map(open) }
    const base = await findBase(left, history, failures)
    newest ??= base
    const runs = await runsAfter(reader, history, base)
    const baseMs = snapshotDateMs(base?.name ?? '') ?? 0
    const chains = new Chains(base?.copies, baseMs, (id, epoch) => cutOf(left, id, epoch))
    for (const run of runs) {
      for await (const chunk of reader.chunks(run)) {
        if (chunk instanceof MetastoreError) damagedSegments.push(chunk)
        else chains.add(chunk, run)
      }
    }
    for (const [id, { lineage }] of open) {
      // A chain that never caught up may have less than the one that it was to replace.
      for (const copy of chains.copiesOf(id)) {
        const currentMs = copy.hasBase
          ? Math.max(copy.currentMs ?? 0, baseMs)
          : (copy.currentMs ?? copy.sinceMs ?? 0)
        if (copy.meter.span.endOffset > (chosen.get(id)?.meter.span.endOffset ?? -1))
          chosen.set(id, { ...copy, history, currentMs })
        if (copy.isComplete && !copy.isLate && open.delete(id)) break
      }
      if (lineage === undefined) open.delete(id)
    }
    sources.push(async (add) => {
      const own = new Map([...chosen].filter(([, copy]) => copy.history === history))
      const copies = [...own.values()]
      if (base && copies.some(({ hasBase }) => hasBase))
        await readRuns(base.source, async (run) =>
          own.get(run.groupId)?.hasBase ? add(run) : undefined,
        )
      for (const run of copies.some(({ sinceMs }) => sinceMs !== undefined) ? runs : []) {
        for await (const chunk of reader.chunks(run)) {
          if (
            !(chunk instanceof MetastoreError) &&
            chunk.sinceMs === own.get(chunk.groupId)?.sinceMs
          )
            await add(chunk)
        }
      }
    })
  }
  const spans = new Map<bigint, SavedSpan>()
  for (const [id, { meter, term }] of chosen) spans.set(id, { ...meter.span, term })
  return {
    spans,
    failures,
    damagedSegments,
    base: newest,
    ofSnapshot: new Set(
      [...chosen].flatMap(([id, { sinceMs }]) => (sinceMs === undefined ? id : [])),
    ),
    currentMs: new Map([...chosen].map(([id, { currentMs }]) => [id, currentMs])),
    uncertain: [...chosen].flatMap(([id, { meter }]) => (meter.isUncertain ? id : [])),
    incomplete: [...chosen].flatMap(([id, { meter, isComplete, hasExpired }]) =>
      meter.span.missing > 0 || hasExpired || !isComplete ? id : [],
    ),
    source: checkedAgainst(spans, sources),
  }
}

/** A source that fails if it finds fewer records than the first pass did. */
function checkedAgainst(
  spans: SavedCopies['spans'],
  sources: readonly RecordSource[],
): RecordSource {
  return async (add) => {
    const meters = new Map<bigint, SpanMeter>()
    for (const [id, { firstOffset, endOffset }] of spans) {
      const meter = new SpanMeter({ offset: endOffset })
      meter.expire(firstOffset)
      meters.set(id, meter)
    }
    for (const source of sources) {
      await source((run) => {
        meters.get(run.groupId)?.add(run.offset, run.batches)
        return add(run)
      })
    }
    for (const [id, { endOffset, missing }] of spans) {
      const { span } = meters.get(id) as SpanMeter
      if (span.endOffset - span.missing >= endOffset - missing) continue
      const message = 'some topic records in the backup could not be read a second time: try again'
      throw new MetastoreError('backup-failed', message)
    }
  }
}

/** Leaves out the runs whose records the base has. */
async function runsAfter(
  reader: RecordReader,
  { timeline }: SavedHistory,
  base: Base | undefined,
): Promise<RecordRunId[]> {
  const runs = timeline === undefined ? [] : await reader.runs(timeline)
  if (base === undefined) return runs
  for (const run of runs
    .filter(({ startMs }) => startMs < (snapshotDateMs(base.name) ?? 0))
    .reverse()) {
    const manifest = await reader.read(recordRunKey(run))
    if (manifest instanceof MetastoreError) continue
    const isCovered = manifest.chunks.every(
      ({ groupId, endOffset }) => endOffset <= (base.summary.spans.get(groupId)?.endOffset ?? 0),
    )
    if (isCovered) return runs.slice(runs.indexOf(run))
  }
  return runs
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
      if (!hasCode(error, 'data-corrupt')) throw error
      failures.push(error)
    }
  }
  return undefined
}

async function readBase(query: RecordsQuery, name: string): Promise<Base> {
  const { target, opened, wanted, signal } = query
  const saved =
    name === opened?.name
      ? opened
      : await openStoredSnapshot(target, name, signal).catch(nameFile(target.locate(name)))
  const source = storedRecordsOf(target, name, saved, signal)
  const standings = saved.topics.standings()
  const copies = new Map<bigint, Copy>()
  const summary = await readRuns(source, async ({ groupId, offset, batches, summary }) => {
    const own = standings.get(groupId)
    const epoch = epochIdOf(own?.lineage)
    const cut = summary && own?.topic === wanted.get(groupId)?.topic && cutOf(query, groupId, epoch)
    if (cut && own) {
      const meter = new SpanMeter(cut)
      meter.expire(offset)
      copies.set(groupId, {
        meter,
        epoch,
        term: historyStartOf(own.placement.term),
        hasBase: true,
        isComplete: true,
      })
    }
    copies.get(groupId)?.meter.add(offset, batches)
  })
  return { name, source, summary, copies }
}
