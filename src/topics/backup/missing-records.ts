import { groupIdOf } from '../controller/index.js'
import type { SavedTopics } from './saved-topics.js'

const maxNamedTopics = 100

/**
 * Returns warnings that name the topics which a restore brings back incomplete.
 *
 * @param spans the saved partitions, by group ID
 * @param isOlder whether keys have changed since the records were saved
 */
export function describeMissingRecords(
  restored: SavedTopics,
  spans: ReadonlyMap<bigint, unknown> | undefined,
  isOlder: boolean,
): string[] {
  const empty: string[] = []
  const older: string[] = []
  for (const { id, name, partitions } of restored.topics()) {
    const saved = partitions.filter((_, partition) => spans?.has(groupIdOf(id, partition)))
    if (saved.length === 0) empty.push(name)
    else if (isOlder || saved.length < partitions.length) older.push(name)
  }
  return [
    ...naming(empty, 'topics that came back empty, because the backup has none of their records'),
    ...naming(
      older,
      'topics that came back older than the keys, without any records appended after their snapshot',
    ),
  ]
}

function naming(names: readonly string[], problem: string): string[] {
  if (names.length === 0) return []
  const listed = names.toSorted().slice(0, maxNamedTopics)
  if (names.length > listed.length) listed.push(`and ${names.length - listed.length} more`)
  return [`${problem}: ${listed.join(', ')}`]
}
