// What a restore and `snapshot list --verify` make of an archive. Neither takes simulated time.

import { readCatalogue } from '../../../src/archive/format/index.js'
import { type Replayed, replayArchive, verifyArchive } from '../../../src/archive/replay/index.js'
import type { Target } from '../../../src/archive/target/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { fetchRecords } from '../../../src/extras/backup/restore/restore-records.js'
import type { FoundRecords } from '../../../src/extras/backup/restore/restore-topics.js'
import { checkStoredRecords } from '../../../src/extras/backup/stored-records.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { SavedTopics } from '../../../src/topics/backup/index.js'
import {
  countRecords,
  isGap,
  visitRecords,
} from '../../../src/topics/partitions/records/record-batch.js'
import { RangeRequest } from '../../../src/wire/index.js'

export interface Restored {
  readonly keys: readonly string[]
  readonly records: readonly string[]
  /** The offsets that a restored partition lacks before its end. */
  readonly holes: readonly string[]
  readonly revision?: number
  /** Whether any timeline of the archive has a gap. */
  readonly hasGap?: boolean
  /** Why nothing was restored. */
  readonly error?: MetastoreError
}

/** Restores the latest state of a timeline, by default the current one. */
export async function restoreFrom(
  target: Target,
  range: Partial<RangeRequest>,
  timeline?: string,
): Promise<Restored> {
  let hasGap = false
  try {
    const catalogue = await readCatalogue(target)
    hasGap = catalogue.timelines.some(({ gaps }) => gaps.length > 0)
    let baseTopics: SavedTopics | undefined
    const onLoaded = async (state: Replayed['state']) => {
      baseTopics = await SavedTopics.ofState(state)
    }
    const workspace = { engine: new MemoryEngine() }
    const replayed = await replayArchive({ target, workspace, catalogue, timeline, onLoaded })
    const { state, plan, revision } = replayed
    const { keyValues } = await state.range(RangeRequest.create(range))
    const topics = await SavedTopics.ofState(state)
    const planned = { catalogue, plan, restores: [] }
    const request = { target, planned, replayed, baseTopics, topics }
    const { found } =
      topics.count > 0
        ? await fetchRecords({ ...request, untilMs: undefined, signal: undefined })
        : { found: undefined }
    return {
      keys: keyValues.map(({ key }) => String(key)),
      revision,
      hasGap,
      ...(await load(found)),
    }
  } catch (error) {
    if (!(error instanceof MetastoreError)) throw error
    return { keys: [], records: [], holes: [], hasGap, error }
  }
}

/** As a new replica does, it takes each partition's batches in order, up to the planned end. */
async function load(found: FoundRecords | undefined): Promise<Pick<Restored, 'records' | 'holes'>> {
  const [records, holes]: string[][] = [[], []]
  const spans = found?.summary.spans ?? new Map()
  const ends = new Map<bigint, number>([...spans].map(([id, span]) => [id, span.firstOffset]))
  const skipTo = (id: bigint, offset: number) => {
    if (offset > ends.get(id)) holes.push(`${ends.get(id)} to ${offset - 1} of partition ${id}`)
  }
  await found?.source(async ({ groupId, offset, batches }) => {
    let end = offset
    for (const batch of spans.has(groupId) ? batches : []) {
      const start = end
      end += countRecords(batch)
      if (start < ends.get(groupId) || end > spans.get(groupId).endOffset) continue
      skipTo(groupId, start)
      ends.set(groupId, end)
      if (!isGap(batch)) visitRecords(batch, 0, (record) => records.push(String(record)) > 0)
    }
  })
  for (const [id, { endOffset }] of spans) skipTo(id, endOffset)
  return { records, holes }
}

/** Returns what `snapshot list --verify` reports. It passes if that is nothing. */
export async function verify(target: Target): Promise<string[]> {
  const catalogue = await readCatalogue(target)
  const problems = [...catalogue.problems]
  await verifyArchive({
    target,
    catalogue,
    withWorkspace: (work) => work({ engine: new MemoryEngine() }),
    checkRecords: (name) => checkStoredRecords(target, name, undefined),
    onProblem: (problem) => problems.push(problem),
  })
  return problems
}
