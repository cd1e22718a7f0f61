import { offsetsFolder, parseOffsets } from '../../base/keys/consumer-offsets.js'
import { KeyValue } from '../../wire/index.js'
import { groupIdOf } from '../controller/index.js'
import type { SavedTopics } from './saved-topics.js'

/**
 * Returns the consumers' keys that are ahead of a restored partition, set back to its end as of
 * `modRevision`. New records reuse the offsets of the lost ones, so those consumers would skip them.
 *
 * @param endOffsets by group ID; any other partition starts empty
 */
export function rewindConsumers(
  saved: SavedTopics,
  endOffsets: ReadonlyMap<bigint, number> | undefined,
  modRevision: number,
): KeyValue[] {
  const names = new Map(saved.topics().map(({ id, name }) => [id, name]))
  const consumers = [...saved.consumers.values()].sort((a, b) => a.key.compare(b.key))
  return consumers.flatMap(({ key, value, createRevision, version, lease }) => {
    const stored = parseOffsets(value.toString())
    const name = stored && names.get(stored.topicId)
    if (stored === undefined || !name || !key.includes(`${offsetsFolder}${name}/`)) return []
    const ahead = Object.entries(stored.offsets).flatMap(([partition, offset]) => {
      const end = endOffsets?.get(groupIdOf(stored.topicId, Number(partition))) ?? 0
      return offset > end ? [[partition, end] as const] : []
    })
    if (ahead.length === 0) return []
    const offsets = { ...stored.offsets, ...Object.fromEntries(ahead) }
    const rewound = Buffer.from(JSON.stringify({ ...stored, offsets }))
    const fields = { key, createRevision, modRevision, version: version + 1, lease }
    return KeyValue.of({ ...fields, value: rewound })
  })
}
