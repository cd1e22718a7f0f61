import { expect, test } from 'vitest'
import { StoredOffsets } from '../../../src/client/topics/stored-offsets.js'
import { createMetastore } from '../../support/embedded-server.js'

test("a consumer keeps its name when a restore brings back its predecessor's offsets", async () => {
  await using original = await createMetastore()
  await using restored = await createMetastore()
  const positions = new Map()
  const offsetsAt = (server: () => typeof original) => {
    const calls = { txn: (request) => server().store.txn(request) }
    return new StoredOffsets(
      { calls, keys: { encode: Buffer.from } } as never,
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
