import { MetastoreError } from '../../base/errors/errors.js'
import { RecordReader } from '../format/index.js'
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
  let [missing, expired] = [0, 0]
  const runs = await reader.runs(timeline)
  for (const run of runs) {
    for await (const chunk of reader.chunks(run)) {
      if (chunk instanceof MetastoreError) {
        problems.push(chunk.message)
        continue
      }
      const chain = `${chunk.groupId} ${chunk.sinceMs}`
      const end =
        ends.get(chain) ?? (chunk.sinceMs < run.startMs ? chunk.offset : chunk.firstOffset)
      missing += Math.max(0, chunk.offset - chunk.expired - end)
      expired += chunk.expired
      ends.set(chain, Math.max(end, chunk.endOffset))
    }
  }
  // Retention may have deleted the first runs meanwhile.
  if (
    missing + problems.length > 0 &&
    (await reader.runs(timeline))[0]?.startMs !== runs[0]?.startMs
  )
    return verifyRecords(target, timeline, report, signal)
  for (const problem of problems) report(problem)
  if (missing > 0) report(`gap in the topic records: ${missing} are in no intact segment`)
  if (expired > 0) report(`gap in the topic records: ${expired} expired before they were archived`)
}
