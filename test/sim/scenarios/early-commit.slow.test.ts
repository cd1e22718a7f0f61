import { describe, expect, test, vi } from 'vitest'
import { anonymous } from '../../../src/base/caller.js'
import { describeArchive } from '../../../src/domain/problems/archive-summary.js'
import { archiveOf } from '../../../src/domain/problems/backups.js'
import { recover } from '../../../src/extras/recovery/recover/recover.js'
import { BcryptPasswords } from '../../../src/store/auth/passwords.js'
import { isAtRevision, RequestOp, rangeOp, TxnRequest } from '../../../src/wire/index.js'
import { SimulatedCluster } from '../simulated-cluster.js'
import { bucketUrl } from '../world/bucket.js'
import { configurationOf, peerUrlOf } from '../world/machine.js'
import { reliableNetwork } from '../world/network.js'
import { durationMs, expectEqualData, leaderFirst, put, read } from './requests.js'

const blockedWarning =
  'linearizable reads are waiting for a write that no reachable follower has stored'
const roundTripMs = 40
const segmentBytes = 64 * 1024

async function startDistant(flags = []) {
  const cluster = await SimulatedCluster.start({ flags, tuning: { storage: { segmentBytes } } })
  const delayMs = roundTripMs / 2
  cluster.network.conditions = { ...reliableNetwork, minDelayMs: delayMs, maxDelayMs: delayMs }
  const [leader, follower, other] = await leaderFirst(cluster)
  await put(cluster, leader, 'key', 'old')
  await cluster.advance(2000)
  const roundTrips = async (work) => Math.round((await durationMs(cluster, work)) / roundTripMs)
  const startPut = (value) =>
    void cluster
      .store(leader)
      .put({ key: Buffer.from('key'), value: Buffer.from(value) })
      .catch(() => {})
  return { cluster, leader, follower, other, roundTrips, startPut }
}

/** Each returns a function that repairs the disk. */
const diskFaults = {
  stalled({ disk, process }) {
    let resume: () => void
    disk.hung = new Promise<void>((resolve) => {
      resume = resolve
    })
    return () => {
      disk.hung = undefined
      process.run(resume)
    }
  },
  full({ disk }) {
    const { capacityBytes } = disk
    disk.capacityBytes = 0
    return () => {
      disk.capacityBytes = capacityBytes
    }
  },
}

test('a put takes one round trip through any member', async () => {
  const { cluster, roundTrips } = await startDistant()
  for (const name of cluster.running) {
    for (const value of ['1', '2', '3'])
      expect(await roundTrips(() => put(cluster, name, 'key', value))).toBe(1)
  }
})

test("a follower applies the leader's put before the leader does", async () => {
  const { cluster, leader, follower, startPut } = await startDistant()
  startPut('new')
  await cluster.advance(roundTripMs * 0.75)
  expect(await read(cluster, follower, 'key', { serializable: true })).toBe('new')
  expect(await read(cluster, leader, 'key', { serializable: true })).toBe('old')
})

test('a read takes one round trip through any member while writes are in flight', async () => {
  const { cluster, roundTrips, startPut } = await startDistant()
  for (let atMs = 0; atMs < 500; atMs += 5) cluster.clock.schedule(atMs, () => startPut(`${atMs}`))
  await cluster.advance(roundTripMs)
  for (const name of cluster.running)
    expect(await roundTrips(() => read(cluster, name, 'key'))).toBe(1)
})

describe('when only a follower knows that its write is committed', () => {
  /** The follower's acknowledgement is lost, and the other follower's disk is slow. */
  async function afterEarlyCommit(write, prepare = async (_group) => {}) {
    const group = await startDistant()
    const { cluster, leader, follower, other } = group
    await prepare(group)
    const repair = diskFaults.stalled(cluster.machine(other))
    const result = await cluster.complete(write(cluster.store(follower)))
    cluster.partition(follower)
    const commitOf = (name) => cluster.store(name).getRaftStatus().commit
    expect(commitOf(follower)).toBeGreaterThan(commitOf(leader))
    cluster.clock.schedule(500, repair)
    return { ...group, result }
  }
  const putNew = (store) => store.put({ key: Buffer.from('key'), value: Buffer.from('new') })

  test.each(['leader', 'other'])('a read sees it through the %s member', async (role) => {
    const group = await afterEarlyCommit(putNew)
    expect(await read(group.cluster, group[role], 'key')).toBe('new')
  })

  const key = Buffer.from('key')
  const compare = [isAtRevision(key, 2)]
  const [local, current] = [true, false].map((serializable) => rangeOp({ key, serializable }))
  test.each([
    ['is empty', {}, 3],
    ['only compares', { compare }, 3],
    [
      'nests a comparison',
      { success: [RequestOp.create({ requestTxn: TxnRequest.create({ compare }) })] },
      3,
    ],
    ['has one linearizable range', { compare, success: [local], failure: [current] }, 3],
    ['has only serializable ranges', { compare, failure: [local] }, 2],
  ])(
    'a transaction on the leader that %s reads the right revision',
    async (_shape, txn, revision) => {
      const { cluster, leader } = await afterEarlyCommit(putNew)
      const { header } = await cluster.complete(cluster.store(leader).txn(txn))
      expect(header.revision).toBe(revision)
    },
  )

  test.each(['leader', 'other'])(
    'a new lease can be renewed through the %s member',
    async (role) => {
      const group = await afterEarlyCommit((store) => store.leaseGrant({ id: 7n, ttl: 60 }))
      const renewal = group.cluster.store(group[role]).leaseKeepAlive({ id: 7n })
      expect(await group.cluster.complete(renewal)).toMatchObject({ ttl: 60 })
    },
  )

  test.each([
    ['shuts down', ({ cluster, leader }) => cluster.stop(leader)],
    ['loses power', ({ cluster, leader }) => cluster.kill(leader, 'power')],
  ])('the other two keep it if the leader %s', async (_name, stop) => {
    const group = await afterEarlyCommit(putNew)
    const { cluster, leader, other } = group
    await stop(group)
    await cluster.start(leader)
    await cluster.converged([leader, other])
    expect(await read(cluster, other, 'key')).toBe('new')
    cluster.heal()
    await expectEqualData(cluster)
  })

  test.each(['leader', 'other'])('a new token is valid on the %s member', async (role) => {
    // bcrypt runs on a real thread, which simulated time does not wait for.
    using _hash = vi.spyOn(BcryptPasswords.prototype, 'hash').mockResolvedValue('hash')
    using _matches = vi.spyOn(BcryptPasswords.prototype, 'matches').mockResolvedValue(true)
    const root = { name: 'root', password: 'secret' }
    const group = await afterEarlyCommit(
      (store) => store.auth.authenticate(root),
      async ({ cluster, leader }) => {
        const { auth } = cluster.store(leader)
        await cluster.complete(auth.change({ userAdd: { ...root, hashedPassword: '' } }))
        await cluster.complete(auth.change({ userGrantRole: { user: 'root', role: 'root' } }))
        await cluster.complete(auth.change({ enable: {} }))
      },
    )
    const { token } = group.result
    const { auth } = group.cluster.store(group[role])
    const identify = () => auth.identify(() => ({ token }))
    expect(identify().user).toBeUndefined()
    await group.cluster.complete(auth.catchUp(identify(), () => token, {}))
    expect(identify().user).toBe('root')
  })

  describe('and it grants a permission', () => {
    const options = { caller: { ...anonymous, user: 'ann' } }
    const afterGrant = () =>
      afterEarlyCommit(
        (store) => store.auth.change({ userGrantRole: { user: 'ann', role: 'root' } }),
        async ({ cluster, leader }) => {
          const store = cluster.store(leader)
          await cluster.complete(store.leaseGrant({ id: 7n, ttl: 60 }))
          await cluster.complete(store.put({ key, lease: 7n }))
          for (const change of [
            ...['root', 'ann'].map((name) => ({
              userAdd: { name, hashedPassword: '', options: { noPassword: true } },
            })),
            { userGrantRole: { user: 'root', role: 'root' } },
            { enable: {} },
          ])
            await cluster.complete(store.auth.change(change))
        },
      )
    const watch = (store, caller = options.caller) =>
      new Promise((resolve) => {
        const send = ({ cancelReason }) => {
          resolve(cancelReason || 'created')
          return true
        }
        store.watch({ send }, { caller }).create({ key })
      })

    test.each(['leader', 'other'])('a watch starts on the %s member', async (role) => {
      const { cluster, [role]: name } = await afterGrant()
      expect(await cluster.complete(watch(cluster.store(name)))).toBe('created')
    })

    test('the leader renews a lease', async () => {
      const { cluster, leader } = await afterGrant()
      const renewal = cluster.store(leader).leaseKeepAlive({ id: 7n }, options)
      expect(await cluster.complete(renewal)).toMatchObject({ ttl: 60 })
    })

    test('the leader changes a role', async () => {
      const { cluster, leader } = await afterGrant()
      const { auth } = cluster.store(leader)
      await cluster.complete(auth.change({ roleAdd: { name: 'new' } }, options))
      expect((await cluster.complete(auth.roles())).roles).toContain('new')
    })

    test('without a quorum, only a denial waits, and only while there is a leader', async () => {
      const { cluster, follower } = await afterGrant()
      const store = cluster.store(follower)
      const deny = async () =>
        expect(await cluster.complete(watch(store, { ...anonymous, user: 'bob' }))).toContain(
          'denied',
        )
      const permit = async () => expect(await cluster.complete(watch(store))).toBe('created')
      expect(await durationMs(cluster, permit)).toBe(0)
      expect(await durationMs(cluster, deny)).toBeLessThanOrEqual(1100)
      await cluster.advance(3000)
      expect(await durationMs(cluster, deny)).toBe(0)
    })
  })

  test('it survives the removal of that follower', async () => {
    const { cluster, leader, follower, other } = await afterEarlyCommit(putNew)
    const id = cluster.idOf(follower)
    await cluster.complete(cluster.store(leader).cluster.removeMember({ id }))
    expect(await read(cluster, other, 'key')).toBe('new')
  })

  test('it survives a leadership transfer to the other follower', async () => {
    const { cluster, leader, other } = await afterEarlyCommit(putNew)
    await cluster.complete(cluster.store(leader).moveLeader(cluster.idOf(other)))
    expect(await read(cluster, other, 'key')).toBe('new')
  })

  test('nobody reports writes-lost when it meets a leader that has restarted', async () => {
    const { cluster, leader, other } = await afterEarlyCommit(putNew)
    for (const name of [leader, other]) cluster.kill(name, 'power')
    await cluster.advance(1000)
    for (const name of [leader, other]) cluster.launch(name)
    await cluster.converged([leader, other])
    cluster.heal()
    await expectEqualData(cluster)
    const { statuses } = cluster.machine(leader).port.services
    const { findings } = (await cluster.complete(statuses.survey())).problems
    expect(findings.map(({ id }) => id)).not.toContain('writes-lost')
    expect(await read(cluster, other, 'key')).toBe('new')
  })

  test.each(['recover', '--force-new-cluster'])(
    "%s keeps it if only the leader's disk is left",
    async (how) => {
      const { cluster, leader } = await afterEarlyCommit(putNew)
      for (const name of cluster.running) cluster.kill(name, 'power')
      if (how === 'recover') {
        const configuration = configurationOf(cluster.flagsOf(leader))
        const run = (environment) => recover(configuration, environment, {})
        const { plan } = await cluster.complete(cluster.machine(leader).runCommand(run))
        expect(plan).toMatchObject({ action: 'seed', source: 'local' })
      }
      await cluster.start(leader, how === 'recover' ? [] : [how])
      expect(await read(cluster, leader, 'key')).toBe('new')
    },
  )
})

test('no follower commits a membership change before the leader', async () => {
  const { cluster, leader } = await startDistant()
  const commitOf = (name) => cluster.store(name).getRaftStatus().commit
  const before = commitOf(leader)
  const learner = { peerUrls: [peerUrlOf('d')], isLearner: true }
  const adding = cluster.store(leader).cluster.addMember(learner)
  const committedOn = () => cluster.running.filter((name) => commitOf(name) > before)
  await cluster.until(() => committedOn().length > 0)
  expect(committedOn()).toEqual([leader])
  await cluster.complete(adding)
})

test('the backup is not up to date while its writer, the leader, trails a follower', async () => {
  const flags = [`--backup-directory=${bucketUrl}`, '--backup-continuous']
  const { cluster, leader } = await startDistant(flags)
  const summary = () =>
    archiveOf(
      cluster.running.map((name) => {
        const details = cluster.machine(name).port.services.statuses.own()
        return { member: { name }, status: details.status, details }
      }),
    )
  await cluster.advance(10_000)
  const { writer } = summary()
  await cluster.complete(cluster.store(leader).moveLeader(cluster.idOf(writer)))
  await cluster.advance(10_000)
  expect(describeArchive(summary())).toContain('up to date')
  const [, follower] = await leaderFirst(cluster)
  // A grant takes no revision.
  for (const write of [
    () => put(cluster, follower, 'key', 'new'),
    () => cluster.complete(cluster.store(follower).leaseGrant({ id: 7n, ttl: 600 })),
  ]) {
    await write()
    expect(describeArchive(summary())).toContain('1 s behind')
    await cluster.advance(10_000)
    expect(describeArchive(summary())).toContain('up to date')
  }
})

describe.each(Object.entries(diskFaults))("with the followers' disks %s", (_name, inject) => {
  test('reads continue on every member, and writes resume after a repair', async () => {
    const { cluster, follower, other, startPut } = await startDistant()
    const repairs = [follower, other].map((name) => inject(cluster.machine(name)))
    // Larger than the space that the WAL has allocated.
    const value = 'v'.repeat(4 * segmentBytes)
    startPut(value)
    await cluster.advance(roundTripMs)
    for (const name of [follower, ...cluster.running]) {
      const readOld = async () => expect((await read(cluster, name, 'key')).slice(0, 9)).toBe('old')
      expect(await durationMs(cluster, readOld)).toBeLessThan(600)
    }
    for (const repair of repairs) repair()
    await cluster.advance(2000)
    expect(await read(cluster, follower, 'key')).toHaveLength(value.length)
  })
})

test('a read on a follower completes if a new leader discards the entries that it waits for', async () => {
  const { cluster, leader, follower, startPut } = await startDistant()
  const { network } = cluster
  const carry = network.carry.bind(network)
  const leaderId = cluster.idOf(leader)
  network.carry = (sender, message) => {
    if (message.from !== leaderId || message.type !== 'append-request') carry(sender, message)
  }
  for (let count = 0; count < 20; count++) startPut('new')
  cluster.clock.schedule(roundTripMs * 1.5, () => cluster.kill(leader))
  expect(await read(cluster, follower, 'key')).toBe('old')
})

test('reads continue while one of two followers with full disks is stopped', async () => {
  const { cluster, leader, follower, other, startPut } = await startDistant()
  for (const name of [follower, other]) diskFaults.full(cluster.machine(name))
  startPut('v'.repeat(4 * segmentBytes))
  await cluster.advance(600)
  cluster.kill(follower)
  for (const name of [leader, other]) expect(await read(cluster, name, 'key')).toBe('old')
  await cluster.advance(3000)
  expect(cluster.logs(leader, blockedWarning)).toEqual([])
})

test.each(['member', 'disk'])(
  'while a write is in doubt, the leader warns and keeps leases until the %s is back',
  async (remedy) => {
    const { cluster, leader, follower, other, startPut } = await startDistant()
    const renew = () => cluster.complete(cluster.store(leader).leaseKeepAlive({ id: 7n }))
    await cluster.complete(cluster.store(leader).leaseGrant({ id: 7n, ttl: 5 }))
    await cluster.advance(200)
    const repair = diskFaults.stalled(cluster.machine(other))
    cluster.partition(follower)
    startPut('new')
    await cluster.advance(roundTripMs)
    for (let attempt = 0; attempt < 3; attempt++) await expect(renew()).rejects.toThrow('timed out')
    expect(cluster.logs(leader, blockedWarning)).toHaveLength(1)
    if (remedy === 'disk') repair()
    else cluster.heal()
    await cluster.advance(500)
    expect(await renew()).toMatchObject({ ttl: 5 })
    expect(await read(cluster, leader, 'key')).toBe('new')
  },
)
