import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Transport } from '../../../src/consensus/driver/index.js'
import { ReadyLoop, ReadyScheduler } from '../../../src/consensus/driver/ready-loop.js'
import {
  configurationOf,
  defaultRaftLimits,
  initialHardState,
  type Message,
  Raft,
} from '../../../src/consensus/raft/index.js'
import { seededRandom } from '../../support/seeded-random.js'

const configuration = configurationOf([1n, 2n, 3n])
const fromLeader = { from: 2n, to: 1n, term: 1 }
const append: Message = {
  ...fromLeader,
  type: 'append-request',
  previousIndex: 0,
  previousTerm: 0,
  commit: 0,
  entries: [{ index: 1, term: 1, kind: 'normal', data: Buffer.from('a') }],
}

/** A follower whose host records the calls it gets. The test completes its asynchronous steps. */
function follower(scheduler = new ReadyScheduler(() => {})) {
  const events: string[] = []
  const record = (event: string) => () => void events.push(event)
  const pending: { resolve: () => void; reject: (error: Error) => void }[] = []
  const start = (event: string) => () => {
    events.push(event)
    return new Promise<void>((resolve, reject) => pending.push({ resolve, reject }))
  }
  const raft = new Raft({
    id: 1n,
    electionTicks: 10,
    heartbeatTicks: 1,
    random: seededRandom(1),
    preVote: true,
    checkQuorum: true,
    configuration,
    hardState: initialHardState,
    applied: 0,
    log: { previous: { index: 0, term: 0 }, entries: [] },
    limits: defaultRaftLimits,
  })
  const transport = {
    send: (messages) => void events.push(...messages.map(({ type }) => type)),
  } as Transport
  const loop = new ReadyLoop(
    {
      admits: () => true,
      roleChanged: () => {},
      leaderChanged: () => {},
      sendSnapshotsAmong: (messages) => messages,
      installSnapshot: start('install'),
      snapshotInstalled: record('installed'),
      persist: start('persist'),
      logReplaced: record('log replaced'),
      confirmReads: () => {},
      apply: record('apply'),
      snapshotsNeeded: () => {},
      entriesLost: record('entries lost'),
      outOfSpace: record('out of space'),
      failed: record('failed'),
    },
    { memberId: 1n, raft, transport, scheduler },
  )
  const receive = (message: Message) => {
    loop.step(message)
    loop.run()
    return events.splice(0)
  }
  const complete = async (error?: Error) => {
    const step = pending.shift()
    if (error === undefined) step?.resolve()
    else step?.reject(error)
    await Promise.resolve()
    return events.splice(0)
  }
  return { loop, events, receive, complete }
}

test('entries are acknowledged only once they are durable', async () => {
  const { receive, complete } = follower()
  expect(receive(append)).toEqual(['persist'])
  expect(await complete()).toEqual(['append-response'])
})

test.each([
  ['no-space', 'out of space'],
  ['disk-failed', 'failed'],
] as const)('a write that fails with %s is reported and not acknowledged', async (code, event) => {
  const { receive, complete } = follower()
  receive(append)
  expect(await complete(new MetastoreError(code))).toEqual([event])
})

test('a snapshot replaces the state, then the log, and is then acknowledged', async () => {
  const { receive, complete } = follower()
  const snapshot = { index: 5, term: 1, configuration }
  expect(receive({ ...fromLeader, type: 'snapshot-request', snapshot })).toEqual(['install'])
  expect(await complete()).toEqual(['installed', 'persist'])
  expect(await complete()).toEqual(['append-response', 'log replaced'])
})

test('a commit index beyond the log is reported as lost entries', () => {
  const heartbeat: Message = { ...fromLeader, type: 'heartbeat-request', commit: 5, readRound: 0 }
  expect(follower().receive(heartbeat)).toEqual(['entries lost'])
})

test('scheduled loops share one deferred callback, which skips stopped loops', () => {
  const deferred: (() => void)[] = []
  const scheduler = new ReadyScheduler((callback) => deferred.push(callback))
  const followers = [follower(scheduler), follower(scheduler), follower(scheduler)]
  for (const { loop } of followers) {
    loop.step(append)
    loop.schedule()
  }
  followers[1]?.loop.stop()
  expect(deferred).toHaveLength(1)
  deferred[0]?.()
  expect(followers.map(({ events }) => events)).toEqual([['persist'], [], ['persist']])
})
