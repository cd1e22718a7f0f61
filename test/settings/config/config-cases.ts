import { once } from 'node:events'
import * as v from 'valibot'
import { expect, test } from 'vitest'
import { waitFor } from '../../support/wait-for.js'

export const Pool = v.object({
  db: v.object({ host: v.string(), size: v.optional(v.number(), 10) }),
})

export function putAll(client, values) {
  return client.transact((transaction) => {
    for (const [key, value] of Object.entries(values)) transaction.put(key, value)
  })
}

/** The behavior of `client.config` that depends on the server. */
export function testConfigCases(clientOf) {
  test('a configuration merges prefixes in order, and falls back after a deletion', async () => {
    const client = clientOf().namespace('merged/')
    await putAll(client, {
      'app/db': '{"host":"a","size":1}',
      'app/tags': '[1,2]',
      'app/prod/db/host': 'b',
      'app/prod/tags': '[3]',
      'apple/other': '1',
    })
    await using config = await client.config(['app', 'app/prod'], v.unknown())
    expect(config.value).toEqual({ db: { host: 'b', size: 1 }, tags: [3] })
    const previous = config.value
    const changed = once(config, 'change')
    await client.delete('app/prod/db/host')
    const { revision } = await client.range('')
    expect(await changed).toEqual([{ value: config.value, previous, revision }])
    expect(config.value.db.host).toBe('a')
    expect(config.value.tags).toBe(previous.tags)
  })

  test('a configuration never mixes revisions, even with a slow schema', async () => {
    const client = clientOf().namespace('atomic/')
    await putAll(client, { 'a/x': '0', 'z/y': '0' })
    const checked = []
    const schema = v.pipeAsync(
      v.unknown(),
      v.checkAsync(async (value) => {
        if (value.x % 2 === 1) await client.get('delay')
        return checked.push(value) > 0
      }),
    )
    await using config = await client.config(['a/', 'z/'], schema)
    const seen = []
    config.on('change', ({ value }) => seen.push(value))
    for (const n of '1234') await putAll(client, { 'a/x': n, 'z/y': n })
    await waitFor('the last change', () => config.value.x === 4)
    expect(seen).toEqual([1, 2, 3, 4].map((n) => ({ x: n, y: n })))
    expect(checked.slice(1)).toEqual(seen)
  })

  test('a configuration keeps its last good object, and names the bad key', async () => {
    const client = clientOf().namespace('rejected/')
    await putAll(client, { 'a/db/host': 'h', 'a/db/size': '1', 'a/other': '1', 'z/other': '1' })
    await using config = await client.config(['a/', 'z/'], Pool)
    const { value } = config
    const rejected = once(config, 'error')
    const revision = await client.put('a/db/size', 'hunter2')
    const [error] = await rejected
    expect(error).toMatchObject({ code: 'value-unreadable', key: 'a/db/size', revision })
    expect([config.error, config.inSync]).toEqual([error, true])
    expect(config.revision).toBeLessThan(revision)
    const missing = once(config, 'error')
    await client.deletePrefix('a/db/')
    expect((await missing)[0].key).toMatch(/^a\/db\//)
    await putAll(client, { 'a/db/host': 'h', 'a/db/size': '1' })
    await waitFor('the repair', () => config.error === undefined)
    expect(config.value).toBe(value)
  })
}
