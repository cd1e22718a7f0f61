import { expect, onTestFinished, test } from 'vitest'
import { errorCatalogue } from '../../../src/base/errors/error-catalogue.js'
import type { ErrorFields } from '../../../src/base/errors/error-fields.js'
import { remoteStoreOptions } from '../../../src/client/connect-store.js'
import { RemoteStore, type RemoteStoreOptions } from '../../../src/client/transport/remote-store.js'
import { errorTrailers } from '../../../src/net/rpc/call-context.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { respondEmpty, scriptedServer } from './scripted-servers.js'

const key = { key: Buffer.from('key') }
const succeeded = { header: { revision: 7 } }
const noSpace = { code: 'no-space' }
const ownDisk = { isOwnDisk: true }

function fullServer(errorFields?: ErrorFields) {
  const { message } = errorCatalogue['no-space']
  const status = { 'grpc-status': '8', 'grpc-message': message }
  const trailers = errorTrailers({ code: 8, message, errorFields })
  return scriptedServer((stream) => stream.respond({ ...status, ...trailers }, { endStream: true }))
}

function storeAt(servers: { endpoint: string }[], options: Partial<RemoteStoreOptions> = {}) {
  const endpoints = servers.map(({ endpoint }) => endpoint)
  const store = new RemoteStore({ ...remoteStoreOptions(endpoints, {}), ...options })
  onTestFinished(() => store.close())
  return store
}

test('writes move from members with full disks to one with room', async () => {
  const roomy = await scriptedServer(respondEmpty)
  const store = storeAt([await fullServer(ownDisk), await fullServer(ownDisk), roomy])
  const puts = [store.put(key), store.put(key), store.put(key)]
  expect(await Promise.all(puts)).toMatchObject([succeeded, succeeded, succeeded])
  expect(roomy.seen.requests).toBe(3)
})

test('a write that may have been applied despite the error is not resent', async () => {
  const roomy = await scriptedServer(respondEmpty)
  await expect(storeAt([await fullServer(), roomy]).put(key)).rejects.toMatchObject(noSpace)
  expect(roomy.seen.requests).toBe(0)
})

test('while all disks are full, a client goes round them only now and then', async () => {
  const servers = [await fullServer(ownDisk), await fullServer(ownDisk)]
  const clock = new FakeClock()
  const store = storeAt(servers, { clock })
  async function requestsAfterPut() {
    let error: unknown
    store.put(key).catch((thrown) => {
      error = thrown
    })
    await waitFor('the rejection', async () => {
      await clock.advance(1)
      return error !== undefined
    })
    expect(error).toMatchObject(noSpace)
    return servers.map(({ seen }) => seen.requests)
  }
  expect(await requestsAfterPut()).toEqual([1, 1])
  expect(await requestsAfterPut()).toEqual([1, 2])
  await clock.advance(10_000)
  expect(await requestsAfterPut()).toEqual([2, 3])
})

test('a read logs in elsewhere if a member has no space for the login', async () => {
  const servers = [await fullServer(), await scriptedServer(respondEmpty)]
  const store = storeAt(servers, { login: { user: 'ann', password: 'secret' } })
  expect(await store.range(key)).toMatchObject(succeeded)
})
