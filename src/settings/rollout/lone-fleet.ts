import { rangeOf } from '../../base/encoding/bytes.js'
import { readPages, type StoreCalls } from '../../client/concurrency/index.js'
import { folderOf } from '../../transfer/keys/prefix-rule.js'
import { hasSamePrefixes, loneInstances, loneWarning } from '../fleet/fleets.js'
import { type ReportEntry, readReports } from '../fleet/survey.js'

/**
 * Returns a function whose first call warns if the rolling instances under the report prefix do not
 * take turns. Call it once the program is ready, when those that started with it have reported too.
 */
export function loneFleetCheck(
  calls: StoreCalls,
  under: string,
  prefixes: readonly string[],
  warn: (message: string) => void,
): () => void {
  let isDone = false
  return () => {
    if (isDone) return
    isDone = true
    // The reporter warns if the prefix is out of reach.
    void findLoneFleets(calls, under, prefixes).then(
      (warning) => warning && warn(warning),
      () => {},
    )
  }
}

async function findLoneFleets(
  calls: StoreCalls,
  under: string,
  prefixes: readonly string[],
): Promise<string | undefined> {
  const entries: ReportEntry[] = []
  for await (const { kvs } of readPages((each) => calls.range(each), rangeOf(folderOf(under)))) {
    for (const { key, value, modRevision, lease } of kvs) {
      entries.push({ key, value, modRevision, isLeased: lease !== 0n })
    }
  }
  // A report does not say whether its instance rolls, but per-host lists are equally long.
  const alike = readReports(entries).found.filter(
    ({ report }) => report.prefixes.length === prefixes.length,
  )
  const lone = loneInstances(alike)
  const isLone = lone.some(({ report }) => hasSamePrefixes(report, { prefixes }))
  return isLone ? loneWarning(lone.length) : undefined
}
