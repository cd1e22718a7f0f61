import { Metastore } from 'metastore-server'
import { afterAll, beforeEach, expect, onTestFinished, test } from 'vitest'
import { keysOf } from '../src/keys.js'
import type { Environment } from '../src/settings.js'
import { runShop } from '../src/shop.js'

const server = await Metastore.create({
  seed: {
    'shop/settings/defaults/currency': 'EUR',
    'shop/settings/defaults/discountPercent': 0,
    'shop/settings/defaults/invoiceIntervalSeconds': 60,
    'shop/settings/defaults/locale': 'en-IE',
    'shop/settings/staging/discountPercent': 20,
    'shop/secrets/staging/signingKey': 'the-key-for-staging',
    'shop/secrets/production/signingKey': 'the-key-for-production',
  },
})
const { client } = server
const keys = keysOf('production')

beforeEach(() => server.reset())
afterAll(() => server.close())

async function startShop(environment: Environment = 'production') {
  const shutdown = new AbortController()
  const options = { environment, host: '127.0.0.1', port: 0, bakeTimeMs: 100, log() {} }
  let running: Promise<void>
  const url = await new Promise<string>((onListening, reject) => {
    running = runShop(client, { ...options, signal: shutdown.signal, onListening })
    running.catch(reject)
  })
  async function stop() {
    shutdown.abort()
    await running
  }
  onTestFinished(stop)
  return { url, stop, get: async (path: string) => (await fetch(url + path)).json() }
}

test('an environment overrides the defaults', async () => {
  const [staging, production] = [await startShop('staging'), await startShop('production')]
  expect(await staging.get('/quote')).toMatchObject({ cents: 8000, price: '€80.00' })
  expect(await production.get('/quote')).toMatchObject({ cents: 10_000, currency: 'EUR' })
})

test('applies a valid change, and keeps it after an invalid one', async () => {
  const shop = await startShop()
  const key = 'shop/settings/production/discountPercent'
  await client.put(key, '10')
  await expect.poll(() => shop.get('/quote')).toMatchObject({ cents: 9000 })

  await client.put(key, '100')
  await expect.poll(() => shop.get('/health')).toMatchObject({ rejectedKey: key })
  expect(await shop.get('/quote')).toMatchObject({ cents: 9000 })
})

test('signs with a new key without a restart', async () => {
  const shop = await startShop()
  const before = await shop.get('/quote')
  await client.put(`${keys.secrets}signingKey`, 'the-next-key-for-production')
  await expect.poll(() => shop.get('/quote')).not.toEqual(before)
})

test('reports a rejected secret', async () => {
  await startShop()
  await client.put(`${keys.secrets}signingKey`, 'short')
  await expect
    .poll(async () => (await client.list(keys.instances)).map(({ value }) => value).join())
    .toContain('signingKey')
})

test('does not start without its secret', async () => {
  await client.deletePrefix(keys.secrets)
  await expect(startShop()).rejects.toThrow(keys.secrets)
})

test('a leader that shuts down deregisters, and hands the job over', async () => {
  const lastRun = () => client.json().get(keys.lastInvoiceRun)
  const addresses = async () => (await client.list(keys.addresses)).map(({ value }) => value)
  const first = await startShop()
  await expect.poll(lastRun).toMatchObject({ by: first.url })
  const second = await startShop()
  await expect.poll(addresses).toHaveLength(2)

  await first.stop()
  expect(await addresses()).toEqual([second.url])
  await expect.poll(lastRun).toMatchObject({ by: second.url })
})
