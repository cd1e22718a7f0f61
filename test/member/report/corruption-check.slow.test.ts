import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { CorruptionCheck, judge } from '../../../src/member/report/corruption-check.js'
import { AlarmAction, AlarmType } from '../../../src/wire/index.js'
import { idOf, type Store, StoreCluster } from '../../store/store-cluster.js'
import { unbound } from '../../support/bound-store.js'
import { bytes, rejection } from '../../support/requests.js'

/** The verdict for members 1, 2, … with these hashes; `?` means no response. */
function verdict(hashes: string) {
  const answers = hashes.split(' ').map((hash, at) => {
    return [BigInt(at + 1), hash === '?' ? undefined : hash] as const
  })
  return judge(new Map(answers))
}

test.each([
  ['a a a', { corrupt: [], isUndecided: false, isSettled: true }],
  ['a a ?', { corrupt: [], isUndecided: false, isSettled: false }],
  ['a a incomparable', { corrupt: [], isUndecided: false, isSettled: true }],
  ['a incomparable incomparable', { corrupt: [], isUndecided: false, isSettled: true }],
  ['a damaged damaged', { corrupt: [], isUndecided: true, isSettled: false }],
  ['a b a', { corrupt: [2n], isUndecided: false, isSettled: false }],
  ['b a a', { corrupt: [1n], isUndecided: false, isSettled: false }],
  ['a b c a a', { corrupt: [2n, 3n], isUndecided: false, isSettled: false }],
  // The third member could still break the tie.
  ['a b ?', { corrupt: [], isUndecided: false, isSettled: false }],
  ['a b', { corrupt: [], isUndecided: true, isSettled: false }],
  ['a b c', { corrupt: [], isUndecided: true, isSettled: false }],
])('members with the hashes %s', (hashes, expected) => {
  expect(verdict(hashes)).toEqual(expected)
})

const compactionMs = 2000
const key = bytes('k')

/** Three members at revision 4 that check each other. */
async function startChecked(everythingMs = 3_600_000) {
  const stopped: bigint[] = []
  const askedRevisions: number[] = []
  const cluster = await StoreCluster.start((id) => ({ onCorrupt: () => stopped.push(id) }))
  const [leader, follower] = [await cluster.leader(), await cluster.follower()]
  for (let count = 0; count < 3; count++) await cluster.wait(leader.put({ key }))
  await cluster.settled()
  const checkOf = (store: Store) =>
    new CorruptionCheck({
      store: unbound(store),
      memberId: idOf(store),
      clock: cluster.clock,
      logger: silentLogger,
      configuration: { beforeServing: false, compactionMs, everythingMs },
      peerIds: () => cluster.others(store),
      hashOf: (id, revision, bypassCache) => {
        askedRevisions.push(revision)
        return cluster.store(id).hashes.comparableHash(revision, { bypassCache })
      },
    })
  const [leaderCheck, followerCheck] = [checkOf(leader), checkOf(follower)]
  return {
    cluster,
    leader,
    follower,
    followerCheck,
    stopped,
    askedRevisions,
    async [Symbol.asyncDispose]() {
      await cluster.wait(Promise.all([leaderCheck.close(), followerCheck.close()]))
      await cluster[Symbol.asyncDispose]()
    },
  }
}

/** Makes the store return hashes that no other member has. */
function damage(store: Store): void {
  const comparableHash = store.hashes.comparableHash.bind(store.hashes)
  store.hashes.comparableHash = async (...asked) => ({
    ...(await comparableHash(...asked)),
    hash: Number(idOf(store)),
  })
}

test('the leader compares each compaction once, and stops a member that differs', async () => {
  await using checked = await startChecked()
  const { cluster, leader, follower, stopped, askedRevisions } = checked
  await cluster.clock.advance(2 * compactionMs)
  await cluster.wait(leader.compact({ revision: 2 }))
  await cluster.clock.advance(3 * compactionMs)
  expect([askedRevisions, stopped]).toEqual([[2, 2], []])
  damage(follower)
  await cluster.wait(leader.compact({ revision: 3 }))
  await cluster.clock.until(() => stopped.length > 0, 2 * compactionMs)
  expect(stopped).toEqual([idOf(follower)])
  await cluster.wait(leader.put({ key }))
})

test('detects a mismatch even without writes since the last compaction', async () => {
  await using checked = await startChecked(10_000)
  const { cluster, leader, follower, stopped } = checked
  await cluster.wait(leader.compact({ revision: 4 }))
  await cluster.clock.advance(2 * compactionMs)
  damage(follower)
  await cluster.clock.advance(10_000)
  expect(stopped).toEqual([idOf(follower)])
})

test('a member with a pending compaction is not a mismatch, even if no keys remain', async () => {
  await using checked = await startChecked()
  const { cluster, leader, follower, askedRevisions } = checked
  await cluster.wait(leader.compact({ revision: 3 }))
  await cluster.wait(leader.deleteRange({ key }))
  await cluster.settled()
  cluster.network.isolate(idOf(follower))
  await cluster.wait(leader.compact({ revision: 5 }))
  await cluster.clock.advance(2 * compactionMs)
  expect(askedRevisions).toContain(5)
  expect((await cluster.wait(leader.alarm({}))).alarms).toEqual([])
})

test('without a majority, no member is stopped and writes are rejected until the alarm is disarmed', async () => {
  await using checked = await startChecked(3000)
  const { cluster, leader, follower, stopped } = checked
  damage(leader)
  damage(follower)
  await cluster.clock.advance(4000)
  const alarm = { memberId: 0n, alarm: AlarmType.CORRUPT }
  expect([follower.storageStatus().alarms, stopped]).toEqual([[alarm], []])
  expect(await cluster.wait(rejection(leader.put({ key })))).toBe('cluster-corrupt')
  await cluster.wait(leader.alarm({ action: AlarmAction.DEACTIVATE, ...alarm }))
  await cluster.wait(leader.put({ key }))
})

test.each([
  [3_600_000, [4, 4]],
  [0, []],
])(
  'with checks every %i ms, a restarted member requests hashes at %j',
  async (everythingMs, expected) => {
    await using checked = await startChecked(everythingMs)
    const { cluster, leader, followerCheck, stopped, askedRevisions } = checked
    followerCheck.checkAfterStart()
    await cluster.wait(leader.put({ key }))
    expect(askedRevisions).toEqual([])
    await cluster.clock.advance(12_000)
    expect([askedRevisions, stopped]).toEqual([expected, []])
  },
)

function breakChecksum(store: Store): void {
  store.hashes.comparableHash = () => Promise.reject(new MetastoreError('data-corrupt'))
}

test.each([
  ['other data', damage],
  ['a wrong checksum', breakChecksum],
])('a follower that starts with %s stops itself', async (_, corrupt) => {
  await using checked = await startChecked()
  const { cluster, follower, followerCheck, stopped } = checked
  corrupt(follower)
  expect(await cluster.wait(rejection(followerCheck.checkThisMember()))).toBe('data-corrupt')
  followerCheck.checkAfterStart()
  await cluster.clock.advance(6000)
  expect(stopped).toEqual([idOf(follower)])
})
