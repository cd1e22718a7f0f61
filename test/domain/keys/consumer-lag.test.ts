import { expect, test } from 'vitest'
import { type LagSource, lagNote, readConsumerLags } from '../../../src/domain/keys/consumer-lag.js'

const replica = { state: 'leader', term: 2, firstOffset: 10, endOffset: 30 }
const replicas = [
  { ...replica, partition: 0 },
  { ...replica, partition: 0, term: 1, endOffset: 20 },
  { ...replica, partition: 1 },
  { ...replica, partition: 2, state: 'follower' },
]

/** Each search returns one key. */
function sourceOf(keys: string[], stored: object, partitionCount = 2): LagSource {
  return {
    async search(_text, { start }) {
      const found = keys.filter((key) => key >= start).slice(0, 1)
      return { keys: found, nextAfter: found[0] ?? '' }
    },
    isDenial: () => false,
    readableRanges: async () => [],
    readValue: async () => JSON.stringify({ topicId: 7, partitionCount, ...stored }),
    readTopic: async () => ({ topicId: 7, partitionCount, replicas }),
  }
}

test.each([
  ['is behind', { offsets: { 0: 25, 1: 30 } }, 2, 5, ['', '']],
  ['reads one partition', { offsets: { 1: 29 } }, 2, 1, ['']],
  ['missed expired records', { offsets: { 0: 4 } }, 1, 20, ['6 expired']],
  ['predates a partition', { offsets: { 0: 30 }, partitionCount: 1 }, 2, 20, ['', 'not started']],
  ['read a deleted topic', { offsets: { 0: 30 }, topicId: 6 }, 1, 20, ['not started']],
  ['was rewound', { offsets: { 0: 31 } }, 1, undefined, ['past the end']],
  ['has no leader', { offsets: { 1: 30, 2: 30 } }, 3, undefined, ['', 'partition unavailable']],
])('calculates the lag of a consumer that %s', async (_name, stored, count, lag, notes) => {
  const { consumers } = await readConsumerLags(sourceOf(['__consumers/t/c'], stored, count), 't')
  expect(consumers.map((each) => [each.lag, each.partitions.map(lagNote)])).toEqual([[lag, notes]])
})

test.each([
  [{}, 40, false],
  [{ maxKeys: 40 }, 40, false],
  [{ maxKeys: 39 }, 39, true],
  [{ maxRequests: 3 }, 3, true],
])('with the limits %j, finds %i consumers', async (limits, count, isTruncated) => {
  const keys = Array.from({ length: 40 }, (_, at) => `__consumers/t/${at}`).sort()
  const source = sourceOf([...keys, 'matched-by-value'], { offsets: {} })
  const found = await readConsumerLags(source, 't', limits)
  expect([found.consumers.length, found.isTruncated]).toEqual([count, isTruncated])
})
