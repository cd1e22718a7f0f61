import { readFile } from 'node:fs/promises'
import * as v from 'valibot'
import { expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../../src/base/time/clock.js'
import { ProcessRef } from '../../../src/base/time/process-ref.js'
import { connectStore, textClient } from '../../../src/client/index.js'
import { createMetastore } from '../../support/embedded-server.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'

const Settings = v.object({ host: v.optional(v.string(), 'default'), port: v.optional(v.number()) })
const good = { host: 'db', port: 1 }

/** Starts a cluster, and puts each `key=value` in turn. All clusters have the same ID. */
async function cluster(...writes: string[]) {
  const server = await createMetastore()
  const store = connectStore(server.endpoints, {})
  onTestFinished(async () => {
    store.close()
    await server[Symbol.asyncDispose]()
  })
  const client = server.client.namespace('ns/')
  for (const write of writes) await client.put(...(write.split('=') as [string, string]))
  const compact = async () => server.store.compact({ revision: await client.put('other', '') })
  return { store, client, compact }
}

/** A service whose cluster can be swapped for another behind the same address. */
async function service(prefixes = ['a/'], required: boolean | string[] = false) {
  const first = await cluster('a/host=db', 'a/port=1')
  const folder = await temporaryFolder('lost-keys')
  let { store } = first
  const listeners = []
  const calls = {
    range: (...args) => store.range(...args),
    watch: (listener) => {
      listeners.push(listener)
      return store.watch(listener)
    },
  }
  const root = textClient({ calls, clock: systemClock, processRef: new ProcessRef() })
  const errors = []
  const cacheFile = `${folder.path}/cache`
  const options = { cacheFile, required, onError: (error) => errors.push(error) }
  const opened = []
  onTestFinished(async () => {
    await Promise.all(opened.map((config) => config.close()))
    await folder.remove()
  })
  const open = async (schema = Settings) => {
    opened.push(await root.namespace('ns/').config(prefixes, schema, options))
    return opened.at(-1)
  }
  const moveTo = (next) => {
    store = next.store
    for (const listener of listeners.splice(0)) listener.interrupted()
  }
  return { first, open, moveTo, errors, cache: () => readFile(cacheFile, 'utf8') }
}

const busy = ['x=1', 'x=2', 'x=3', 'x=4']

test('keeps its values and cache in an empty cluster, until it has a key', async () => {
  const { open, moveTo, errors, cache } = await service()
  const config = await open()
  const saved = await cache()
  const { client, store } = await cluster()
  moveTo({ store })
  await waitFor('the report', () => errors.length === 1)
  expect(config.error).toMatchObject({ code: 'value-unreadable', key: 'a/host' })
  expect([config.value, config.inSync, await cache()]).toEqual([good, false, saved])
  await client.put('a/port', '2')
  await waitFor('the import', () => config.inSync)
  expect([config.value, config.error]).toEqual([{ host: 'default', port: 2 }, undefined])
  await client.delete('a/port')
  await waitFor('the deletion', () => config.value.port === undefined)
})

test.each([
  ['is empty', []],
  ['has a higher revision', busy],
  ['has only a folder marker', ['a/db/=']],
])('starts from the cache if the cluster %s', async (_, writes) => {
  const { open, moveTo, errors, cache } = await service()
  const other = await cluster(...writes)
  await (await open()).close()
  const saved = await cache()
  moveTo(other)
  const config = await open()
  expect(config.inSync).toBe(false)
  await config.close()
  expect([config.value, await cache(), errors.length]).toEqual([good, saved, 1])
  expect(config.error.message).toContain('shows no deletion')
})

test('a cache that fails the schema protects nothing', async () => {
  const { open, moveTo } = await service()
  await (await open()).close()
  moveTo(await cluster())
  expect((await open(v.object({ host: v.optional(v.number(), 1) }))).value).toEqual({ host: 1 })
})

test('follows a migration, and then a deletion that it did not witness', async () => {
  const { open, moveTo, errors } = await service()
  const config = await open()
  const other = await cluster(...busy, 'a/port=1', 'a/host=db')
  moveTo(other)
  await waitFor('the reload', () => config.revision === 7)
  await config.close()
  await other.client.delete('a/host')
  expect([(await open()).value.host, errors]).toEqual(['default', []])
})

test('applies the deletion of a prefix, also after a compaction, if it may be empty', async () => {
  const { first, open, errors } = await service(['a/', 'a/canary/'])
  await first.client.put('a/canary/host', 'canary')
  await (await open()).close()
  await first.client.deletePrefix('a/canary/')
  await first.compact()
  const config = await open()
  expect(config.value).toEqual(good)
  await first.client.deletePrefix('a/')
  await waitFor('the deletion', () => config.value.host === 'default')
  expect([config.error, errors]).toEqual([undefined, []])
})

test.each([
  ['was restored from an older backup', ['a/host=db'], 'db'],
  ['is another one', ['a/host=staging', ...busy], 'staging'],
])('follows a cluster that %s', async (_, writes, host) => {
  const { open, moveTo, errors } = await service()
  await (await open()).close()
  moveTo(await cluster(...writes))
  const config = await open()
  expect([config.value, config.inSync, errors]).toEqual([{ host }, true, []])
})

test.each([false, true])(
  'follows an unseen deletion of all keys (compacted: %s)',
  async (compacts) => {
    const { first, open, errors } = await service()
    await (await open()).close()
    await first.client.deletePrefix('a/')
    if (compacts) await first.compact()
    expect([(await open()).value, errors]).toEqual([{ host: 'default' }, []])
  },
)

test('rejects a required prefix without keys', async () => {
  const { first, open } = await service(['a/', 'b/'], ['a'])
  const config = await open()
  await first.client.deletePrefix('a/')
  await waitFor('the rejection', () => config.error !== undefined)
  expect([config.value, config.error.key, (await open()).value]).toEqual([good, 'a/', good])
  const start = (required) => first.client.config('a/', Settings, { required })
  for (const required of [true, undefined]) {
    await expect(start(required)).rejects.toMatchObject({ code: 'value-unreadable', key: 'a/' })
  }
  for (const required of [['c/'], 'a/', [1]]) {
    await expect(start(required)).rejects.toThrow(TypeError)
  }
})
