import { expect, test } from 'vitest'
import { CancelSource } from '../../../src/base/async/cancel-signal.js'
import { maxWaitingRequests } from '../../../src/base/budgets/fair-budget.js'
import { Confirmations } from '../../../src/store/lease/confirmations.js'

function leader() {
  const rounds = []
  const node = {
    batch: 0,
    status: () => ({ state: 'leader' }),
    readBatch: () => node.batch,
    confirmCommit: () => new Promise((resolve, reject) => rounds.push({ resolve, reject })),
  }
  const leadership = new CancelSource()
  const confirmations = new Confirmations(node, 'confirmCommit')
  return { node, rounds, leadership, join: (signal?) => confirmations.join(leadership, signal) }
}

test('requests share a round across microtasks, until Raft takes it up', async () => {
  const { node, rounds, join } = leader()
  join()
  await Promise.resolve()
  join()
  expect(rounds).toHaveLength(1)
  node.batch++
  join()
  expect(rounds).toHaveLength(2)
})

test('a canceled request does not affect the others in its round', async () => {
  const { rounds, join } = leader()
  const signal = new CancelSource()
  const [canceled, other] = [join(signal), join(new CancelSource())]
  signal.abort(undefined)
  await expect(canceled).rejects.toMatchObject({ code: 'request-canceled' })
  rounds[0].resolve()
  await other
})

test('a round that failed before Raft took it up is not joined', async () => {
  const { rounds, join } = leader()
  const failed = join()
  rounds[0].reject(new Error('busy'))
  await expect(failed).rejects.toThrow('busy')
  join()
  expect(rounds).toHaveLength(2)
})

test('a confirmation does not count after a change of leadership', async () => {
  const { rounds, leadership, join } = leader()
  const waiting = join()
  leadership.abort(undefined)
  rounds[0].resolve()
  await expect(waiting).rejects.toMatchObject({ code: 'not-leader' })
})

test('requests over the limit are rejected until a round ends', async () => {
  const { rounds, join } = leader()
  const waiting = Array.from({ length: maxWaitingRequests }, () => join())
  await expect(join()).rejects.toMatchObject({ code: 'too-many-requests' })
  rounds[0].resolve()
  await waiting[0]
  const next = join()
  rounds[1].resolve()
  await next
})
