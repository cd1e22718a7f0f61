import { expect, onTestFinished, test } from 'vitest'
import { CancelSource } from '../../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { systemClock } from '../../../../src/base/time/clock.js'
import { Rollout } from '../../../../src/client/config/rollout.js'
import { connectStore } from '../../../../src/client/index.js'
import { createMetastore } from '../../../support/embedded-server.js'
import { waitFor } from '../../../support/wait-for.js'
import { expectSafeDeploys } from './rolling-service.js'

async function start() {
  const server = await createMetastore()
  const store = connectStore(server.endpoints, {})
  const stopped = new CancelSource()
  onTestFinished(async () => {
    stopped.abort()
    await store.close()
    await server[Symbol.asyncDispose]()
  })
  const network = { requests: 0, events: 0, isDown: false }
  const calls = {
    watch(listener, options) {
      network.requests++
      const send = listener.send.bind(listener)
      listener.send = (response) => {
        network.events += response.events.length
        return send(response)
      }
      return store.watch(listener, options)
    },
  }
  for (const name of ['range', 'txn', 'leaseGrant', 'leaseRevoke', 'leaseKeepAlive']) {
    calls[name] = async (...args) => {
      if (name !== 'leaseKeepAlive') network.requests++
      if (network.isDown) throw new MetastoreError('unreachable')
      return store[name](...args)
    }
  }
  const take = async (wanted = () => 'a', prefixes = ['web/']) => {
    const options = { calls, clock: systemClock, under: 'live', prefixes, idOf: String }
    const rollout = new Rollout({ ...options, onWarning: () => {} })
    return { rollout, ...(await rollout.take(wanted, stopped)) }
  }
  const keys = async (part) => {
    const { kvs } = await store.range({ key: Buffer.from('live/'), rangeEnd: Buffer.from('live0') })
    return kvs.filter(({ key }) => key.includes(part))
  }
  const has = (count, part) =>
    waitFor(`${count} of ${part}`, async () => (await keys(part)).length === count)
  const expire = (kvs) => Promise.all(kvs.map(({ lease }) => store.leaseRevoke({ id: lease })))
  return { network, take, keys, has, expire }
}

function finish({ turn }, works) {
  turn.judge(works)
  turn.end()
}

test('three of four programs answer throughout good and bad deploys', async () => {
  await using server = await createMetastore()
  await expectSafeDeploys(server.endpoints[0])
})

test.each([3, 20, 200])(
  'of %i instances, one goes first and then a quarter, at a constant cost each',
  async (count) => {
    const { network, take, has } = await start()
    const admitted = []
    for (let at = 0; at < count; at++) void take().then((each) => admitted.push(each))
    await has(count, '/queue/')
    for (let left = count; left > 0; left--) {
      const width = left === count ? 1 : Math.min(left, Math.max(1, Math.floor(count / 4)))
      await waitFor('the turns', () => admitted.length >= width)
      expect(admitted).toHaveLength(width)
      finish(admitted.shift(), true)
    }
    await has(0, '/')
    expect(network.requests).toBeLessThan(18 * count)
    expect(network.events).toBeLessThan(4 * count)
  },
)

test('a rejection outlives its instance, and holds up no other change or service', async () => {
  const { take, has } = await start()
  const first = await take()
  const waiting = take()
  finish(first, false)
  await first.rollout.close()
  const held = await waiting
  expect([held.change, held.turn, (await take()).turn]).toEqual(['a', undefined, undefined])
  finish(await take(() => 'a', ['other/']), true)
  finish(await take(() => 'b'), true)
  held.rollout.advance('b')
  await has(0, '/')
})

test('a failure on a later instance stops the rest', async () => {
  const { take, has } = await start()
  const first = await take()
  const others = [take(), take()]
  await has(3, '/queue/')
  finish(first, true)
  finish(await Promise.race(others), false)
  expect((await Promise.all(others)).filter(({ turn }) => turn)).toHaveLength(1)
})

test('once the leases of a turn expire, the next instance tries the newest change', async () => {
  const { take, keys, has, expire } = await start()
  await take()
  const held = await keys('/')
  let wanted = 'a'
  const next = take(() => wanted)
  await has(2, '/queue/')
  wanted = 'b'
  await expire(held)
  expect(await next).toMatchObject({ change: 'b', turn: expect.anything() })
})

test('a rejection during an outage reaches the others afterward', async () => {
  const { network, take } = await start()
  const first = await take()
  network.isDown = true
  const { requests } = network
  const waiting = take()
  finish(first, false)
  await waitFor('retries', () => network.requests > requests + 3)
  network.isDown = false
  const { change, turn } = await waiting
  expect([change, turn]).toEqual(['a', undefined])
})
