import { offsetsFolder, parseOffsets, withOffsetsUpTo } from '../../domain/keys/consumer-offsets.js'
import { KeyValue } from '../../wire/index.js'
import { groupIdOf } from '../controller/index.js'
import type { SavedTopics } from './saved-topics.js'

/**
 * Returns the consumers' keys that are ahead of a restored partition, set back to its end as of
 * `modRevision`. New records reuse the offsets of the lost ones, so those consumers would skip them.
 *
 * @param endOf returns undefined for a partition whose end is still open
 */
export function rewindConsumers(
  saved: SavedTopics,
  endOf: (groupId: bigint) => number | undefined,
  modRevision: number,
): KeyValue[] {
  const names = new Map(saved.topics().map(({ id, name }) => [id, name]))
  const consumers = [...saved.consumers.values()].sort((a, b) => a.key.compare(b.key))
  return consumers.flatMap(({ key, value, createRevision, version, lease }) => {
    const stored = parseOffsets(value.toString())
    const name = stored && names.get(stored.topicId)
    if (stored === undefined || !name || !key.includes(`${offsetsFolder}${name}/`)) return []
    const rewound = withOffsetsUpTo(value.toString(), (...place) => endOf(groupIdOf(...place)))
    if (rewound === undefined) return []
    const fields = { key, createRevision, modRevision, version: version + 1, lease }
    return KeyValue.of({ ...fields, value: Buffer.from(rewound) })
  })
}
