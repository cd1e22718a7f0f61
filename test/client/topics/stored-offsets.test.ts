import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { StoredOffsets } from '../../../src/client/topics/stored-offsets.js'
import { createMetastore } from '../../support/embedded-server.js'

test("a consumer keeps its name when a restore brings back its predecessor's offsets", async () => {
  await using original = await createMetastore()
  await using restored = await createMetastore()
  const positions = new Map()
  const offsetsAt = (server: () => typeof original) => {
    const calls = { txn: (request) => server().store.txn(request) }
    return new StoredOffsets(
      { calls, keys: { encode: Buffer.from }, connection: {} } as never,
      't',
      'c',
      (partition, to) => positions.set(partition, to),
    )
  }
  const save = (stored: StoredOffsets, offset: number) =>
    stored.save({ topicId: 1 }, positions.set(0, { offset, epochs: [] }))
  for (const server of [original, restored]) {
    const predecessor = offsetsAt(() => server)
    await save(predecessor, 1)
  }
  let current = original
  const stored = offsetsAt(() => current)
  await save(stored, 2)

  current = restored
  await save(stored, 3)
  expect(positions.get(0).offset).toBe(1)
  await save(stored, 2)
  expect(await restored.client.json().get('__consumers/t/c')).toMatchObject({ offsets: { 0: 2 } })

  const successor = offsetsAt(() => restored)
  await save(successor, 4)
  await expect(save(stored, 5)).rejects.toMatchObject({ code: 'revision-mismatch' })
})

const at = (offset: number, checksum?: number, id = '') => ({
  offset,
  checksum,
  epochs: [{ id, offset: 0 }],
})

function offsetsIn({ store }: Awaited<ReturnType<typeof createMetastore>>, rpc = {}) {
  const [positions, moves, faults] = [new Map(), [], { losesResponses: false }]
  const txn = async (request) => {
    const response = await store.txn(request)
    if (faults.losesResponses) throw new Error('lost')
    return response
  }
  const calls = { txn, range: (request) => store.range(request) }
  const context = { calls, keys: { encode: Buffer.from }, connection: { rpc } } as never
  const stored = new StoredOffsets(context, 't', 'c', (partition, to) => {
    positions.set(partition, to)
    moves.push(to)
  })
  const save = (position) => stored.save({ topicId: 1 }, positions.set(0, position))
  return { save, check: () => stored.check({ topicId: 1 }, undefined), moves, faults }
}

test.each([
  ['the same offset after another record', at(2, 6)],
  ['the same offset in another epoch', at(2, 16, 'other')],
  ['a higher offset', at(3, 7)],
])('a consumer follows a restored position from before a rewind: %s', async (_, old) => {
  await using server = await createMetastore()
  const { save, check, moves } = offsetsIn(server)
  await save(old)
  const backup = await server.client.get('__consumers/t/c')
  await save(at(0))
  await save(at(2, 16))

  await server.client.put('__consumers/t/c', backup)
  await check()
  expect(moves).toEqual([old])
  await save(old)
  expect(moves).toEqual([old])
})

test("neither a predecessor's progress nor an unconfirmed write counts as a restore", async () => {
  await using server = await createMetastore()
  await offsetsIn(server).save(at(5, 5))
  const { save, check, moves, faults } = offsetsIn(server)
  await save(at(2, 2))
  faults.losesResponses = true
  for (const position of [at(3, 3), at(0)]) await expect(save(position)).rejects.toThrow('lost')
  await check()
  faults.losesResponses = false
  await save(at(1, 1))
  expect(moves).toEqual([])
})

test.for([
  { existing: 1, outcome: undefined },
  { existing: 7, outcome: 'topic-not-found' },
])(
  "a consumer replaces another topic's offsets only if its own exists: topic $existing",
  async ({ existing, outcome }) => {
    await using server = await createMetastore()
    const call = async (_, { topicId }) => {
      if (topicId !== existing) throw new MetastoreError('topic-not-found', 'it has another ID')
      return {}
    }
    const client = server.client.json()
    await client.put('__consumers/t/c', { topicId: 7, owner: 'earlier', offsets: { 0: 3 } })
    const saving = offsetsIn(server, { call }).save(at(5, 5))
    expect(await saving.catch(({ code }) => code)).toBe(outcome)
    expect(await client.get('__consumers/t/c')).toMatchObject({ topicId: existing })
  },
)
