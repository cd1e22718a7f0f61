import { expect, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { groupIdOf } from '../../../../src/topics/controller/index.js'
import { BackupFeed } from '../../../../src/topics/controller/routing/backup-feed.js'
import { encodeRecords } from '../../../../src/topics/partitions/records/record-batch.js'
import { ExportRecordsResponse, LogEndResponse, ReadResponse } from '../../../../src/wire/index.js'
import { FakeClock } from '../../../support/fake-clock.js'

const batchOf = (record: string) =>
  encodeRecords([Buffer.from(record)], { producerId: 0n, sequence: 0 }, 1000)

/** One partition, whose leader exports a record per page. */
function setUp(records: string[], lastTerm = 2) {
  const topic = { id: 7, name: 't', partitions: [[1n]] }
  const leader = { leaderId: 1n, term: 2, modRevision: 10 }
  const online = new Map([
    [1n, 5],
    [2n, 6],
  ])
  const broker = {
    metadata: {
      online,
      topics: new Map([['t', topic]]),
      lineages: new Map(),
      topicWithId: () => topic,
      leaderOf: () => leader,
    },
    health: { summary: () => ({}), seemsOffline: () => false },
    held: new Set(),
    async ask(_leader, { read, logEnd, exportRecords }) {
      if (logEnd) return LogEndResponse.encode({ lastIndex: 1, lastTerm })
      if (read) return ReadResponse.encode(ReadResponse.create({ endOffset: records.length }))
      const { offset } = exportRecords
      const page = { offset, nextOffset: offset + 1, batches: [batchOf(records[offset])] }
      return ExportRecordsResponse.encode(ExportRecordsResponse.create(page))
    },
  }
  return { leader, online, feed: new BackupFeed(broker as never, new FakeClock()) }
}

test.each([
  ['its leader restarts in the same term', true, ({ online }) => online.set(1n, 11)],
  ['a leader is elected', true, ({ leader }) => leader.modRevision++],
  ['another broker restarts', false, ({ online }) => online.set(2n, 11)],
])('when %s, a partition may have been rewound: %s', (_, isChanged, change) => {
  const parts = setUp([])
  const [before] = parts.feed.partitions()
  change(parts)
  const [after] = parts.feed.partitions()
  expect(after.leaderRevision !== before.leaderRevision).toBe(isChanged)
})

test.each([
  ['continues if the records are the same', ['a', 'b', 'c']],
  ['begins again if they were replaced', ['a', 'x', 'y']],
])('after its leader restarts between two pages, a reading %s', async (_, later) => {
  const records = ['a', 'b', 'c']
  const { feed, online } = setUp(records)
  const chains: Buffer[][] = []
  for await (const page of feed.pages(groupIdOf(7, 0), undefined, new CancelSource())) {
    if (page.isRestart) chains.push([])
    chains.at(-1).push(...page.batches)
    if (page.endOffset !== 2) continue
    records.splice(0, 3, ...later)
    online.set(1n, 11)
  }
  expect(chains.at(-1)).toEqual(later.map(batchOf))
  expect(chains).toHaveLength(later.includes('b') ? 1 : 2)
})

test.each([
  ['fewer', ['a']],
  ['other', ['a', 'x']],
])(
  '%s records are no rewind if the metadata has yet to show an accepted loss',
  async (_, records) => {
    const after = {
      epoch: '',
      term: 0,
      endOffset: 2,
      last: { offset: 1, checksum: 1, dateMs: 1000 },
    }
    const firstPage = (lastTerm: number) =>
      setUp(records, lastTerm).feed.pages(groupIdOf(7, 0), after, new CancelSource()).next()
    expect((await firstPage(2)).value).toMatchObject({ isRestart: true, term: 0 })
    await expect(firstPage(1_000_001)).rejects.toMatchObject({ code: 'leader-changed' })
  },
)
