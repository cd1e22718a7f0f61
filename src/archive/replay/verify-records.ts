import { MetastoreError } from '../../base/errors/errors.js'
import {
  listBaseSnapshots,
  RecordReader,
  type RecordRunId,
  recordsName,
  snapshotDateMs,
} from '../format/index.js'
import type { Target } from '../target/index.js'

/** Reads every record segment of a timeline, and reports damaged files and holes. */
export async function verifyRecords(
  target: Target,
  timeline: string,
  report: (problem: string) => void,
  signal: AbortSignal | undefined,
): Promise<void> {
  const reader = new RecordReader(target, signal)
  const ends = new Map<string, number>()
  const problems: string[] = []
  let missing = 0
  let expired = 0
  let trimmed = 0
  const runs = await reader.retainedRuns(timeline)
  const firstMs = runs[0]?.startMs ?? 0
  /** The last run that continues a chain whose start was deleted. */
  let resumed: RecordRunId | undefined
  for (const run of runs) {
    for await (const chunk of reader.chunks(run)) {
      if (chunk instanceof MetastoreError) {
        problems.push(chunk.message)
        continue
      }
      const chain = `${chunk.groupId} ${chunk.sinceMs}`
      const end = ends.get(chain) ?? (chunk.sinceMs < firstMs ? chunk.offset : chunk.firstOffset)
      if (!ends.has(chain) && end > chunk.firstOffset) {
        trimmed += end - chunk.firstOffset
        resumed = run
      }
      missing += Math.max(0, chunk.offset - chunk.expired - end)
      expired += chunk.expired
      ends.set(chain, Math.max(end, chunk.endOffset))
    }
  }
  if (resumed && !(await hasRecordsSince(target, resumed, signal)))
    problems.push(
      `gap in the topic records: ${trimmed} were only in .records files, which are missing`,
    )
  // Retention may have deleted the first runs meanwhile.
  if (
    missing + problems.length > 0 &&
    (await reader.retainedRuns(timeline))[0]?.startMs !== runs[0]?.startMs
  )
    return verifyRecords(target, timeline, report, signal)
  for (const problem of problems) report(problem)
  if (missing > 0) report(`gap in the topic records: ${missing} are in no intact segment`)
  if (expired > 0) report(`gap in the topic records: ${expired} expired before they were archived`)
}

/** Retention deletes a run only once a later snapshot has its records. That may no longer be a base, but a restore then needs a base after it. */
async function hasRecordsSince(
  target: Target,
  { timeline, startMs }: RecordRunId,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const names = new Set(await target.list('', { signal }))
  const own = await listBaseSnapshots(target, signal, timeline)
  const all = await listBaseSnapshots(target, signal)
  return [...names].some(
    (name) =>
      (snapshotDateMs(name) ?? 0) > startMs &&
      names.has(recordsName(name)) &&
      (own.has(name) || (!all.has(name) && [...own].some((base) => name < base))),
  )
}
