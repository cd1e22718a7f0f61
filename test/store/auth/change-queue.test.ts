import { expect, test, vi } from 'vitest'
import { ChangeQueue } from '../../../src/store/auth/change-queue.js'
import { AuthTable } from '../../../src/store/mvcc/auth/auth-table.js'
import { FakeClock } from '../../support/fake-clock.js'
import { turnOnAuth } from '../../support/users.js'
import { StoreCluster } from '../store-cluster.js'

const passwords = { hash: async () => 'hash', matches: async () => true, close: async () => {} }
const addRole = (name: string) => ({ roleAdd: { name } })

/** Returns a function that makes a change with root's token, and resolves to its outcome. */
async function logIn(cluster: StoreCluster) {
  const store = await cluster.leader()
  await cluster.wait(turnOnAuth(store))
  const { token } = await cluster.wait(store.auth.authenticate({ name: 'root', password: 'any' }))
  const caller = store.auth.identify(() => ({ token }))
  return (change, signal?: AbortSignal) =>
    store.auth.change(change, { caller, signal }).then(
      () => 'ok',
      (error) => error.code,
    )
}

test('concurrent auth changes take one log entry each', async () => {
  await using cluster = await StoreCluster.start({ passwords }, 1)
  const change = await logIn(cluster)
  using admit = vi.spyOn(AuthTable.prototype, 'admit')
  const changes = Array.from({ length: 30 }, (_, n) => change(addRole(`role-${n}`)))
  expect(await cluster.wait(Promise.all(changes))).toEqual(Array(30).fill('ok'))
  const commands = new Set(admit.mock.calls.map(([command]) => command))
  expect([...commands].filter(({ changeAuth }) => changeAuth)).toHaveLength(30)
})

test('a waiting change is rejected if an earlier one revokes its token', async () => {
  await using cluster = await StoreCluster.start({ passwords }, 1)
  const change = await logIn(cluster)
  const userChangePassword = { name: 'root', password: '', hashedPassword: 'bmV3' }
  const changes = [change({ userChangePassword }), change(addRole('late'))]
  expect(await cluster.wait(Promise.all(changes))).toEqual(['ok', 'invalid-auth-token'])
})

test('a rejected or canceled change does not affect the next', async () => {
  await using cluster = await StoreCluster.start({ passwords }, 1)
  const change = await logIn(cluster)
  const role = addRole('new')
  const changes = [change(addRole('')), change(role, AbortSignal.abort()), change(role)]
  const outcomes = await cluster.wait(Promise.all(changes))
  expect(outcomes).toEqual(['role-name-empty', 'request-canceled', 'ok'])
})

test('a stalled change releases all others, and slow progress does not', async () => {
  const clock = new FakeClock()
  const queue = new ChangeQueue(clock)
  const startTimes = async (durationMs: number) => {
    const sinceMs = clock.nowMs()
    const times: number[] = []
    const change = () => {
      times.push(clock.nowMs() - sinceMs)
      return new Promise<void>((resolve) => clock.schedule(durationMs, resolve))
    }
    for (let n = 0; n < 4; n++) void queue.run(change)
    await Promise.resolve()
    await clock.advance(30_000)
    return times
  }
  expect(await startTimes(7000)).toEqual([0, 1000, 1000, 1000])
  expect(await startTimes(900)).toEqual([0, 900, 1800, 2700])
})
