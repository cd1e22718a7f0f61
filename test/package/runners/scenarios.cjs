const { mkdtemp, rm } = require('node:fs/promises')
const { get } = require('node:http')
const { tmpdir } = require('node:os')
const { join } = require('node:path')

/** Declares the tests that run under each runner. `library` is the package as that runner loaded it. */
module.exports = (library, { afterEach, beforeEach, describe, expect, test }, mocks) => {
  const { connect, Metastore, MetastoreCluster, MetastoreError, TestClock } = library

  const cleanups = []

  /** Closes `resource` after the test. */
  function closing(resource) {
    cleanups.push(() => resource.close())
    return resource
  }

  async function newDataDirectory() {
    const parent = await mkdtemp(join(tmpdir(), 'metastore-runner-'))
    cleanups.push(() => rm(parent, { recursive: true }))
    return join(parent, 'data')
  }

  async function exercise(client, clock) {
    const changes = client.watch('key', { from: await client.put('key', 'one') })
    await client.put('key', 'two')
    expect((await changes.next()).value).toMatchObject({ value: 'one' })
    expect((await changes.next()).value).toMatchObject({ value: 'two' })
    await changes.return()

    const held = await client.lock('lock')
    const waiting = client.lock('lock', { signal: new AbortController().signal })
    await held.release()
    await (await waiting).release()

    await client.bytes().put('bytes', Buffer.of(1, 2))
    expect([...(await client.bytes().get('bytes'))]).toEqual([1, 2])

    await client.put('expiring', 'value', { ttlSeconds: 60 })
    await clock.advance('61s')
    expect(await client.get('expiring')).toBeUndefined()
  }

  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup()
    mocks.useRealTimers()
  })

  describe.each(['fake', 'real'])('with %s timers', (timers) => {
    beforeEach(() => {
      if (timers === 'fake') mocks.useFakeTimers()
      else mocks.useRealTimers()
    })

    test.each([
      ['memory', 'in-process'],
      ['memory', 'network'],
      ['level', 'in-process'],
      ['level', 'network'],
    ])('a %s server serves the %s client', async (engine, way) => {
      const clock = new TestClock()
      const storage = engine === 'level' ? { dataDirectory: await newDataDirectory() } : {}
      const seed = { seeded: Buffer.from('bytes') }
      const server = closing(await Metastore.create({ ...storage, clock, seed }))
      const client = way === 'network' ? closing(connect(server.endpoints)) : server.client
      await exercise(client, clock)
      await server.reset()
      expect(await client.get('key')).toBeUndefined()
      expect(await client.get('seeded')).toBe('bytes')
    })

    test('a data directory is locked while in use and survives a restart', async () => {
      const dataDirectory = await newDataDirectory()
      const first = closing(await Metastore.create({ dataDirectory }))
      await Promise.all(
        Array.from({ length: 2000 }, (_, n) => first.client.put(`key/${n}`, 'value')),
      )
      await expect(Metastore.create({ dataDirectory })).rejects.toMatchObject({
        code: 'data-directory-unusable',
        message: expect.stringContaining('in use'),
      })
      await first.close()
      const second = closing(await Metastore.create({ dataDirectory, rowCacheBytes: 0 }))
      expect(await second.client.list('key/')).toHaveLength(2000)
    })

    test('a cluster elects a new leader and resets', async () => {
      const clock = new TestClock()
      const cluster = closing(await MetastoreCluster.create(3, { clock }))
      await exercise(closing(connect(cluster.endpoints.join(','))), clock)
      await cluster.kill((await cluster.leader()).name)
      expect(await (await cluster.leader()).client.get('key')).toBe('two')
      await cluster.reset()
      expect(await (await cluster.leader()).client.get('key')).toBeUndefined()
    })

    test('a user authenticates with a password', async () => {
      const auth = { users: { root: { password: 'secret' } }, bcryptCost: 4 }
      const { endpoints } = closing(await Metastore.create({ auth }))
      const root = closing(connect(endpoints, { user: 'root', password: 'secret' }))
      await root.put('key', 'value')
      expect(await root.get('key')).toBe('value')
      const stranger = closing(connect(endpoints, { user: 'root', password: 'wrong' }))
      await expect(stranger.get('key')).rejects.toThrow('authentication failed')
    })

    test('a campaign, a registration and a topic work, and a signal cancels a wait', async () => {
      const server = closing(await Metastore.create())
      const client = closing(connect(server.endpoints))
      expect(await client.campaign('leader', 'me', () => client.leader('leader'))).toBe('me')

      const registration = await client.register('services/a', 'url')
      expect([...closing(await client.live('services/')).values()]).toEqual(['url'])
      expect(typeof Symbol.asyncDispose).toBe('symbol')
      await registration[Symbol.asyncDispose]()
      expect(await client.get('services/a')).toBeUndefined()

      await client.topics.create('visits')
      await closing(client.topics.producer('visits')).send('home')
      const consumer = closing(
        client.topics.consumer('visits', { name: 'statistics', autoCommit: true }),
      )
      expect((await consumer.next()).value).toMatchObject({ value: 'home' })

      await client.lock('lock')
      const controller = new AbortController()
      const waiting = client.lock('lock', { signal: controller.signal })
      controller.abort(new Error('no longer wanted'))
      await expect(waiting).rejects.toThrow('no longer wanted')
    })

    test('a stored schema is checked in a worker thread, also after a reset', async () => {
      const schemas = {
        'shop/': { required: ['discount'], properties: { discount: { maximum: 50 } } },
      }
      const server = closing(await Metastore.create({ seed: { 'shop/discount': 5 }, schemas }))
      const client = closing(connect(server.endpoints))
      await client.put('shop/discount', '50')
      await expect(client.put('shop/discount', '500')).rejects.toMatchObject({
        code: 'schema-violation',
        message: expect.stringContaining('"shop/discount" must be <= 50'),
      })
      await server.reset()
      await expect(server.client.delete('shop/discount')).rejects.toBeInstanceOf(MetastoreError)
      expect(await client.get('shop/discount')).toBe('5')
    })

    test('a server reports its metrics', async () => {
      const { endpoints } = closing(await Metastore.create())
      const url = `http://${endpoints[0]}/metrics`
      const response = await new Promise((resolve) => get(url, { agent: false }, resolve))
      expect(response.resume().statusCode).toBe(200)
    })

    test('a request to a stopped server times out in real time', async () => {
      const server = await Metastore.create()
      const client = closing(connect(server.endpoints, { timeoutMs: 200 }))
      await server.close()
      await expect(client.get('key')).rejects.toBeInstanceOf(MetastoreError)
    })

    test('the server from the global setup is reachable', async () => {
      const client = closing(connect(process.env.METASTORE_ENDPOINTS))
      await client.put('shared', 'value')
      expect(await client.get('shared')).toBe('value')
    })
  })

  test('a server generates its own certificate', async () => {
    const dataDirectory = await newDataDirectory()
    const settings = { 'auto-tls': true }
    const server = closing(await Metastore.create({ dataDirectory, settings }))
    expect(server.endpoints[0]).toMatch(/^https:/)
  })

  test('no fake timer is ever scheduled', async () => {
    mocks.useFakeTimers()
    const server = await Metastore.create()
    const client = connect(server.endpoints)
    await client.put('key', 'value')
    await client.close()
    await server.close()
    expect(mocks.getTimerCount()).toBe(0)
  })
}
