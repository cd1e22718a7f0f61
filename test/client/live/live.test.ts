import { describe, expect, test, vi } from 'vitest'
import { connect } from '../../../src/index.js'
import { waitFor } from '../../support/wait-for.js'
import { ServedClient, ways } from '../client-fixture.js'

const put = (key, value) => ({ requestPut: { key: Buffer.from(key), value: Buffer.from(value) } })

describe.each(ways)('live (%s)', (way) => {
  test('loads a prefix of a namespace and follows it', async () => {
    await using served = await ServedClient.create(way)
    const client = served.client.namespace('app/')
    await client.put('config/a', '1')
    const loaded = await client.put('other', 'x')
    await using config = await client.live('config/')
    expect([config.inSync, config.revision, [...config]]).toEqual([
      true,
      loaded,
      [['config/a', '1']],
    ])

    const changes = []
    config.on('change', (batch) => changes.push(...batch))
    const revision = await client.put('config/b', '2')
    await client.delete('config/a')
    await waitFor('the deletion', () => !config.has('config/a'))
    expect(changes).toEqual([
      { type: 'put', key: 'config/b', value: '2', revision },
      { type: 'delete', key: 'config/a', previous: '1', revision: revision + 1 },
    ])
    expect(config.getEntry('config/b')).toEqual({ key: 'config/b', value: '2', revision })
    const visit = vi.fn()
    config.forEach(visit)
    expect(visit.mock.calls).toEqual([['2', 'config/b', config]])
    expect([config.size, ...config.keys(), ...config.values()]).toEqual([1, 'config/b', '2'])
  })

  test('applies a revision that spans several fragments at once', async () => {
    await using served = await ServedClient.create(way, { maxRequestBytes: 4_000_000 })
    await using map = await served.client.live('')
    const sizes = []
    map.on('change', (changes) => sizes.push([changes.length, map.size]))
    const value = 'x'.repeat(900_000)
    await served.server.store.txn({ success: ['a', 'b', 'c'].map((key) => put(key, value)) })
    await waitFor('the change', () => sizes.length > 0)
    expect(sizes).toEqual([[3, 3]])
  })

  test('stops when the client or embedded server closes, and stays readable', async () => {
    await using served = await ServedClient.create(way)
    await served.client.put('a', '1')
    const onError = vi.fn()
    const map = await served.client.live('', { onError })
    await (way === 'embedded' ? served.server : served.client).close()
    await waitFor('the map to stop', () => !map.inSync)
    expect(map.get('a')).toBe('1')
    expect(onError).not.toHaveBeenCalled()
    const code = way === 'embedded' ? 'server-stopped' : 'client-closed'
    await expect(served.client.live('')).rejects.toMatchObject({ code })
  })

  test('obeys its signal and rejects invalid arguments', async () => {
    await using served = await ServedClient.create(way)
    const { client } = served
    const controller = new AbortController()
    const map = await client.live('', { signal: controller.signal })
    controller.abort()
    expect(map.inSync).toBe(false)
    await expect(client.live('', { signal: controller.signal })).rejects.toMatchObject({
      code: 'context-canceled',
    })
    await expect(client.live(1)).rejects.toThrow('the prefix must be a string')
    await expect(client.live('', { onError: 1 })).rejects.toThrow('onError must be a function')
    expect(() => map.on('chnage', () => {})).toThrow('the event must be')
  })
})

test('live rejects if no server is reachable', async () => {
  const served = await ServedClient.create('embedded')
  await using client = connect(served.server.endpoints, { timeoutMs: 50 })
  await served.server.close()
  await expect(client.live('')).rejects.toMatchObject({ code: 'unreachable' })
})
