import { formatSeconds } from '../../base/time/durations.js'
import { groupIdOf } from '../controller/index.js'
import type { SavedTopics } from './saved-topics.js'

const maxNamedTopics = 100

/**
 * Returns warnings that name the topics which a restore brings back incomplete.
 *
 * @param spans the saved partitions, by group ID
 * @param lagsMs how far partitions are older than the keys, by group ID
 */
export function describeMissingRecords(
  restored: SavedTopics,
  spans: ReadonlyMap<bigint, unknown> | undefined,
  lagsMs: ReadonlyMap<bigint, number> | undefined,
): string[] {
  const empty: string[] = []
  const older: string[] = []
  for (const { id, name, partitions } of restored.topics()) {
    const ids = partitions.map((_, partition) => groupIdOf(id, partition))
    const unsaved = ids.filter((each) => !spans?.has(each)).length
    const lags = ids.flatMap((each) => lagsMs?.get(each) ?? [])
    const details = [
      ...(lags.length > 0
        ? [`by ${formatSeconds(Math.max(1, Math.round(Math.max(...lags) / 1000)))}`]
        : []),
      ...(unsaved > 0 ? [`nothing saved of ${unsaved} of ${ids.length} partitions`] : []),
    ]
    if (unsaved === ids.length) empty.push(name)
    else if (details.length > 0) older.push(`${name} (${details.join('; ')})`)
  }
  return [
    ...naming(empty, 'topics that came back empty, because the backup has none of their records'),
    ...naming(
      older,
      'topics that came back older than the keys, without any records appended in between',
    ),
  ]
}

function naming(names: readonly string[], problem: string): string[] {
  if (names.length === 0) return []
  const listed = names.toSorted().slice(0, maxNamedTopics)
  if (names.length > listed.length) listed.push(`and ${names.length - listed.length} more`)
  return [`${problem}: ${listed.join(', ')}`]
}
