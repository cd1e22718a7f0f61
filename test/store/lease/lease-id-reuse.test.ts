import { describe, expect, test } from 'vitest'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { namedGrantsVersion } from '../../../src/store/mvcc/index.js'
import { KeyValueState } from '../../../src/store/mvcc/key-value-state.js'
import { encodeLease } from '../../../src/store/mvcc/tables/lease-table.js'
import { Command, CommandHeader } from '../../../src/wire/index.js'
import { FakeClock } from '../../support/fake-clock.js'
import { idOf, StoreCluster } from '../store-cluster.js'
import { CheckpointSetup } from './lease-checkpoints-setup.js'

const id = 7n

/** The returned clock drives lease expiry. */
async function start() {
  const leaseClock = new FakeClock()
  const cluster = await StoreCluster.start(() => ({ leaseClock }))
  for (const store of cluster.all()) {
    const self = { id: idOf(store), name: `m${idOf(store)}`, peerUrls: [], clientUrls: [] }
    await cluster.wait(store.publish(self))
  }
  await cluster.settled()
  return { cluster, leaseClock, leader: await cluster.leader() }
}

describe('lease expiry', () => {
  test('never revokes a newer grant of the same ID', async () => {
    const { leaseClock, leader, ...started } = await start()
    await using cluster = started.cluster
    await cluster.wait(leader.leaseGrant({ id, ttl: 5 }))
    for (let round = 0; round < 3; round++) {
      const reused = Promise.all([leader.leaseRevoke({ id }), leader.leaseGrant({ id, ttl: 5 })])
      await leaseClock.advance(5000)
      await cluster.wait(reused)
      await cluster.wait(new Promise<void>((resolve) => void cluster.clock.schedule(100, resolve)))
      expect(await cluster.wait(leader.leaseTimeToLive({ id }))).toMatchObject({ ttl: 5 })
    }
    await leaseClock.advance(5000)
    await cluster.wait(leader.leases.untilExpired())
    expect(await cluster.wait(leader.leaseTimeToLive({ id }))).toMatchObject({ ttl: -1 })
  })
})

describe('the grant index', () => {
  const grant = Command.create({ leaseGrant: { id, ttl: 5 } })
  const expiryOf = (grantIndex: number) => {
    const header = { requiredVersion: namedGrantsVersion, expiredGrant: { grantIndex } }
    return Command.create({ header: CommandHeader.create(header), leaseRevoke: { id } })
  }

  test('is recorded once the state requires it, and survives checkpoints and restarts', async () => {
    const engine = new MemoryEngine()
    let state = await KeyValueState.open(engine)
    const apply = async (command: Command) => {
      await state.apply(state.appliedIndex + 1, 1, Command.decode(Command.encode(command)))
      state.commit()
      state = await KeyValueState.open(engine)
      return state.leases.get(id)
    }
    expect(await apply(grant)).toEqual({ id, ttlSeconds: 5 })
    expect(await apply(expiryOf(0))).toBeUndefined()
    expect(await apply(grant)).toEqual({ id, ttlSeconds: 5, grantIndex: 3 })
    await apply(Command.create({ leaseCheckpoint: { checkpoints: [{ id, remainingTtl: 2 }] } }))
    expect(await apply(expiryOf(0))).toEqual({
      id,
      ttlSeconds: 5,
      remainingSeconds: 2,
      grantIndex: 3,
    })
    expect(await apply(expiryOf(3))).toBeUndefined()
  })

  test('leaves version 1 rows unchanged when absent', () => {
    const lease = { id, ttlSeconds: 5, remainingSeconds: undefined }
    expect(encodeLease(lease).toString('hex')).toBe('0000000000001440')
    expect(encodeLease({ ...lease, remainingSeconds: 2 }).toString('hex')).toBe(
      '00000000000014400000000000000040',
    )
  })
})

test('a checkpoint for an earlier grant of the same ID is deleted', async () => {
  const setup = new CheckpointSetup()
  setup.lead(0)
  setup.grant(id, 310)
  await setup.clock.advance(300_000)
  expect(setup.waiting).toEqual([{ 7: 10 }])
  setup.lessor.revoked(id)
  setup.grant(id, 200)
  await setup.applyNext()
  await setup.run(1)
  setup.lead(0)
  expect(setup.lessor.remainingSeconds(id)).toBe(201)
})
