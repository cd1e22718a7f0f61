import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { connect, Metastore } from '../../../src/index.js'

let learner: Metastore
let voter: Metastore

beforeAll(async () => {
  learner = await Metastore.create()
  voter = await Metastore.create()
  // Embedded servers cannot join as learners, so one poses as a learner.
  const { replicatedStore } = learner
  const status = { ...replicatedStore.getRaftStatus(), state: 'learner' }
  vi.spyOn(replicatedStore, 'getRaftStatus').mockReturnValue(status)
})

afterAll(() => Promise.all([learner.close(), voter.close()]))

const learnerFirst = (options = {}) => connect([...learner.endpoints, ...voter.endpoints], options)

test.for([{}, { user: 'ann', password: 'secret' }])('a write moves on, with %j', async (login) => {
  await using client = learnerFirst(login)
  const before = voter.store.header().revision
  await client.put('k', 'v')
  expect(voter.store.header().revision).toBe(before + 1)
})

test('a watch moves on', async () => {
  await voter.client.put('watched', 'v')
  await using client = learnerFirst()
  for await (const { key } of client.watch('watched', { from: 1 }))
    return expect(key).toBe('watched')
  expect.unreachable()
})

test('the only endpoint rejects without retries', async () => {
  await using client = connect(learner.endpoints, { timeoutMs: 600_000 })
  await expect(client.put('k', 'v')).rejects.toMatchObject({ code: 'learner-refuses' })
})
