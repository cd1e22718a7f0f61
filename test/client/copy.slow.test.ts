import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Client } from '../../src/index.js'
import { ServedClient, ways } from './client-fixture.js'

describe.each(ways)('%s', (way) => {
  let served: ServedClient
  let views = 0
  beforeAll(async () => {
    served = await ServedClient.create(way)
  })
  afterAll(() => served[Symbol.asyncDispose]())

  async function view(): Promise<Client> {
    const client = served.client.namespace(`vü${views++}:`)
    const keys = { 'a/x': '1', 'a/db/host': 'a', 'b/x': '2', 'b/db/host': 'b', 'b/ö': '3', k: '4' }
    for (const [key, value] of Object.entries(keys)) await client.put(key, value)
    return client
  }

  test('compares, copies and moves within a namespace', async () => {
    const client = await view()
    await client.register('a/lock', '')
    const except = ['db']
    const { changes, revision } = await client.json().diff('a', 'b', { except })
    expect(changes).toMatchObject([
      { type: 'changed', key: 'x', before: { key: 'a/x', value: 1 }, after: { value: 2 } },
      { type: 'added', key: 'ö', before: undefined, after: { key: 'b/ö' } },
    ])
    const options = { except, prune: true, ifUnchangedSince: revision, reason: 'release' }
    const preview = await client.copy('a', 'b', { ...options, dryRun: true })
    expect(preview).toEqual({
      changes: [
        { type: 'changed', key: 'b/x' },
        { type: 'deleted', key: 'b/ö' },
      ],
      unchanged: 0,
      skippedKeys: ['a/lock'],
      revision,
    })
    expect(await client.copy('a', 'b', options)).toEqual({ ...preview, revision: revision + 1 })
    expect(await client.lastChange('b/x')).toMatchObject({ reason: 'release' })
    expect(await client.copy('a', 'b', { except })).toMatchObject({ revision: revision + 1 })
    await client.move('k', 'b/')
    await client.move('a', 'b', { force: true })
    const entries = (await client.list('')).map(({ key, value }) => `${key}=${value}`)
    expect(entries).toEqual(['a/lock=', 'b/db/host=a', 'b/k=4', 'b/x=1'])
  })

  test('a key that ends in punctuation is one key, unless others start with it', async () => {
    const client = await view()
    for (const key of ['a/hosts[0]', 'f_', 'f_x']) await client.put(key, 'v')
    expect((await client.copy('a/hosts[0]', 'b/')).changes).toMatchObject([{ key: 'b/hosts[0]' }])
    expect((await client.copy('f_', 'g_')).changes).toMatchObject([{ key: 'g_' }, { key: 'g_x' }])
  })

  test('skipping a folder also skips the key of that name', async () => {
    const client = await view()
    await client.put('c/db', '{"host":"c"}')
    await client.put('c/x', '1')
    const options = { except: ['db/'], prune: true }
    expect((await client.copy('a', 'c', options)).changes).toEqual([])
    expect((await client.copy('c', 'a', options)).changes).toEqual([])
  })

  test('a failure has a code, and changes nothing', async () => {
    const client = await view()
    const { revision } = await client.diff('a', 'b')
    await client.delete('b/x')
    const before = await client.list('')
    for (const [call, expected] of [
      [() => client.copy('a', 'b', { ifUnchangedSince: revision }), 'revision-mismatch'],
      [() => client.copy('k', 'b/x', { ifUnchangedSince: revision }), 'revision-mismatch'],
      [() => client.move('a', 'b'), 'force-required'],
      [() => client.diff('a', 'c'), 'key-not-found'],
      [() => client.copy('a', 'b', { except: ['bd'] }), 'key-not-found'],
      [() => client.copy('a', 'b', { except: 'db' as never }), 'TypeError'],
      [() => client.copy('a', 'b', { only: [] }), 'TypeError'],
      [() => client.move('a', 'c', { prune: true } as never), 'TypeError'],
      [() => client.copy('k', ''), 'TypeError'],
    ] as const) {
      expect(await call().catch(({ code, name }) => code ?? name), `${call}`).toBe(expected)
    }
    expect(await client.list('')).toEqual(before)
  })
})
