import { describe, expect, onTestFinished, test } from 'vitest'
import { connectStore } from '../../src/client/index.js'
import { transferStoreOf } from '../../src/client/stored-entries.js'
import { planCopy, prepareCopy } from '../../src/transfer/index.js'
import { createMetastore } from '../support/embedded-server.js'

describe.each(['import', 'transact'] as const)('a copy with %s', (request) => {
  /** Runs `race` after each check, just before the request that writes. */
  async function copy(mode, race) {
    const server = await createMetastore()
    const remote = connectStore(server.endpoints, {})
    onTestFinished(async () => {
      remote.close()
      await server[Symbol.asyncDispose]()
    })
    const { client } = server
    for (const key of ['a/x', 'a/same', 'b/same', 'a/skip', 'b/skip']) await client.put(key, 'v')
    const store = transferStoreOf(remote)
    if (request === 'transact') store.readAtomicLimits = async () => undefined
    const send = store[request]
    store[request] = (changes, guards) => race(client).then(() => send(changes, guards))
    const plan = await planCopy(store, { source: 'a', destination: 'b', except: ['skip'], mode })
    const { write } = await prepareCopy(store, plan, { force: false })
    const outcome = await write().catch(({ kind }) => kind)
    return [outcome, await client.get('b/x')]
  }

  test.each([
    ['copy', 'put', 'a/new'],
    ['copy', 'delete', 'a/x'],
    ['move', 'put', 'a/new'],
    ['move', 'delete', 'b/same'],
    ['prune', 'put', 'b/new'],
    ['prune', 'put', 'a/x'],
  ])('in mode %s fails after a last-moment %s of %s', async (mode, method, key) => {
    const race = (client) => (method === 'put' ? client.put(key, 'theirs') : client.delete(key))
    expect(await copy(mode, race)).toEqual(['conflict', undefined])
  })

  test('succeeds although a key that is not selected never stops changing', async () => {
    const outcome = await copy('prune', (client) => client.put('b/skip', 'busy'))
    expect(outcome).toEqual([expect.any(Number), 'v'])
  })
})

test('a copy warns of a key above its own, even if that key is not selected', async () => {
  await using server = await createMetastore()
  const remote = connectStore(server.endpoints, {})
  onTestFinished(() => remote.close())
  for (const key of ['a/db/port', 'b/db']) await server.client.put(key, '{}')
  const request = { source: 'a', destination: 'b', only: ['db/port'], mode: 'copy' } as const
  const { warnings } = await planCopy(transferStoreOf(remote), request)
  expect(warnings).toEqual([expect.stringContaining('"b/db" would be both a key and a folder')])
})
