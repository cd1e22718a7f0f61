import { SharedLimit } from '../../src/base/budgets/shared-limit.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { frameTypes } from '../../src/net/http2/protocol.js'
import { WatchHub } from '../../src/store/watch/watch-hub.js'
import type { WatchSink } from '../../src/store/watch/watch-stream.js'
import { TestServer } from '../net/http2/test-server.js'
import { LessorSetup } from '../store/lease/lessor-setup.js'
import { ModelHistory } from '../store/watch/model-history.js'
import { FakeClock, settled } from '../support/fake-clock.js'
import { get, headers, resetStream, settings, times, windowUpdate } from '../support/frames.js'
import { watchRequest } from '../support/requests.js'
import { leader, work } from '../support/single-raft-member.js'

/** Measures one component in this process, without a server. */
export interface ComponentRow {
  readonly name: string
  /** The figure above which the component has probably become asymptotically slower. */
  readonly budgetMs: number
  /** Returns the elapsed milliseconds. */
  measure(): Promise<number>
}

export const componentRows: readonly ComponentRow[] = [
  { name: 'Raft: 5,000 proposals, log of 200,000 entries', budgetMs: 500, measure: proposals },
  { name: 'leases: a new leader takes over 100,000', budgetMs: 1000, measure: leaseTakeover },
  { name: 'watch: 500 events to 1,000 watchers', budgetMs: 1000, measure: fanOut },
  { name: 'HTTP/2: 104,000 frames, 5,000 unread responses', budgetMs: 5000, measure: frames },
]

async function timed(run: () => unknown): Promise<number> {
  const startMs = performance.now()
  await run()
  return performance.now() - startMs
}

function proposals(): Promise<number> {
  const raft = leader()
  raft.propose(Array.from({ length: 200_000 }, () => ({ data: Buffer.alloc(16) })))
  work(raft)
  return timed(() => {
    for (let turn = 0; turn < 5000; turn++) {
      raft.propose([{ data: Buffer.alloc(16) }])
      work(raft)
      raft.compact(raft.status().lastIndex - 200_000)
    }
  })
}

function leaseTakeover(): Promise<number> {
  const { lessor } = new LessorSetup()
  for (let id = 1n; id <= 100_000n; id++) lessor.granted(id, 10)
  return timed(() => lessor.promote(0))
}

function fanOut(): Promise<number> {
  const history = new ModelHistory()
  const header = { clusterId: 1n, memberId: 1n, revision: 0, raftTerm: 1 }
  const hub = new WatchHub({
    memory: new SharedLimit(Number.POSITIVE_INFINITY),
    logger: silentLogger,
    history,
    clock: new FakeClock(),
    header: () => header,
    progressIntervalMs: 600_000,
    nextTurn: settled,
  })
  let events = 0
  const send: WatchSink['send'] = (response) => {
    events += response.events.length
    return true
  }
  for (let count = 0; count < 1000; count++) hub.open({ send }).create(watchRequest({}))
  const batches = Array.from({ length: 500 }, (_, value) =>
    history.change({ put: 'a', value: `${value}` }),
  )
  return timed(async () => {
    for (const batch of batches) if (batch !== undefined) hub.publish(batch)
    while (events < 500_000) await settled()
  })
}

async function frames(): Promise<number> {
  await using server = await TestServer.start({ maxConcurrentStreams: 10_000 })
  const client = await server.client()
  client.send(
    settings([4, 0]),
    times(5000, (n) => get(2 * n + 1)),
  )
  await client.settled()
  for (const request of server.requests) request.onComplete = () => {}
  client.send(times(5000, (n) => headers(10_001 + 2 * n)))
  await client.settled()
  for (const request of server.requests.slice(5000)) request.answer(Buffer.from('a little'))
  const elapsedMs = await timed(() => {
    client.send(times(100_000, () => windowUpdate(0, 1)))
    client.send(times(2000, (n) => headers(20_001 + 2 * n)))
    client.send(times(2000, (n) => resetStream(20_001 + 2 * n)))
    return client.settled()
  })
  if (client.unread(frameTypes.data).length > 0) throw new Error('data was sent without a window')
  return elapsedMs
}
