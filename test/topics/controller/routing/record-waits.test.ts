import { describe, expect, test } from 'vitest'
import { pause } from '../../../../src/base/time/clock.js'
import {
  waitAsLeader,
  waitForRecords,
} from '../../../../src/topics/controller/routing/record-waits.js'
import { WaitResponse } from '../../../../src/wire/index.js'
import { FakeClock } from '../../../support/fake-clock.js'

/** Waits on four partitions, of which brokers 1 and 2 lead two each unless `leaders` is changed. */
function setUp(respond: (leader: bigint) => number[] | undefined = () => undefined) {
  const clock = new FakeClock()
  const state = { leaders: [1n, 2n, 1n, 2n], lost: -1, asked: [] as bigint[] }
  const metadata = {
    revision: 1,
    topics: new Map([['t', { id: 7, partitions: [[], [], [], []] }]]),
  }
  const broker = {
    metadata,
    health: { seemsLost: (_topic, partition) => partition === state.lost },
    async ask(leader, _request, signal) {
      state.asked.push(leader)
      const ready = respond(leader)
      if (ready === undefined) await pause(clock, 60_000, signal)
      return WaitResponse.encode({ ready: ready ?? [] })
    },
  }
  const leaderOf = ({ partition }) => state.leaders[partition]
  const wait = (topicId = 7) => {
    const partitions = [0, 1, 2, 3].map((partition) => ({
      topic: 't',
      topicId,
      partition,
      offset: 0,
    }))
    return waitForRecords(
      { broker, clock, leaderOf } as never,
      { partitions, waitMs: 10_000 },
      undefined,
    )
  }
  return { clock, state, metadata, wait }
}

describe('Wait', () => {
  test('asks each leader once, and cancels the others at the first response', async () => {
    const { clock, state, wait } = setUp((leader) => (leader === 2n ? [1] : undefined))
    expect(await wait()).toEqual([3])
    expect([state.asked, clock.timerCount]).toEqual([[1n, 2n], 0])
  })

  test('reports lost partitions and re-created topics at once', async () => {
    const { state, wait } = setUp()
    state.lost = 2
    expect([await wait(), await wait(6)]).toEqual([[2], [0, 1, 2, 3]])
  })

  test.each([
    ['a partition gets a leader', ({ state }) => state.leaders.fill(1n)],
    ['the metadata changes', ({ metadata }) => metadata.revision++],
  ])('ends early only when %s', async (_name, change) => {
    const parts = setUp()
    parts.state.leaders[0] = 0n
    let ready: number[] | undefined
    void parts.wait().then((found) => {
      ready = found
    })
    await parts.clock.advance(2000)
    expect(ready).toBeUndefined()
    change(parts)
    await parts.clock.advance(500)
    expect(ready).toEqual([])
  })
})

test.each([
  [[1n, 2n, 3n], [0]],
  [[1n], []],
])(
  'with a full disk and the replicas %s, a wait makes the client read %j',
  async (replicas, ready) => {
    const clock = new FakeClock()
    const status = () => ({ role: 'follower', isRetired: true, endOffset: 5, replicas })
    const groups = { status, read: (_id, _offset, _limits, { waitMs }) => pause(clock, waitMs) }
    const wait = { partitions: [{ topicId: 7, partition: 0, offset: 5 }], waitMs: 1000 }
    const waiting = waitAsLeader(groups, clock, wait, new AbortController().signal)
    await clock.advance(1000)
    expect(await waiting).toEqual(ready)
  },
)
