import type { Browser, Page } from 'playwright-core'
import * as v from 'valibot'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../src/client.js'
import { encodeReport, stateOf } from '../../src/settings/fleet/instance-report.js'
import { encodeRecord } from '../../src/settings/fleet/rollout-record.js'
import { bytes } from '../support/requests.js'
import { grant, turnOnAuth } from '../support/users.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

const markup = '<img src=x onerror=alert(1)><b>bold'
const recordKey = 'live/.rollout/0123456789abcdef/record'
let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser.close())

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const row = (page: Page, name: string) =>
  page.getByRole('row').filter({ has: page.getByRole('link', { name, exact: true }) })

/** Collects the keys whose values the page reads. */
function valueReads(page: Page): string[] {
  const keys: string[] = []
  page.on('request', (request) => {
    const body = request.url().endsWith('kv/range') && request.postDataJSON()
    if (body && !body.keys_only) keys.push(atob(body.key))
  })
  return keys
}

test('a folder and a search show live values, and mask secrets', async () => {
  await using served = await serveKeys({
    'shop/': 'marker',
    'shop/db/password': 'hunter2',
    // Only the end of this value shows that its start is a secret.
    'shop/env': JSON.stringify({ value: 'hunter3', note: 'x'.repeat(300), name: 'DB_PASS' }),
    'shop/motd': markup,
    'shop/port': '80',
    'shop-2/other': '1',
  })
  const { store } = served.member
  await store.put({ key: bytes('shop/logo'), value: Buffer.alloc(1024 * 1024, 0xff) })
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const reads = valueReads(page)
  await page.getByRole('treeitem', { name: 'shop/' }).click()
  await row(page, 'port').getByText('80', { exact: true }).waitFor()
  await row(page, 'port').locator('time').waitFor()
  await row(page, 'logo').getByText('1 MiB').waitFor()
  await row(page, 'motd').getByText(markup).waitFor()
  expect(await page.getByRole('row').count()).toBe(7)
  expect(await page.locator('img, b').count()).toBe(0)
  expect(await page.content()).not.toContain('hunter')
  expect((await page.content()).length).toBeLessThan(30_000)

  await row(page, 'db/password').getByRole('button', { name: 'Reveal' }).click()
  await page.getByText('hunter2').waitFor()
  expect(await page.content()).not.toContain('hunter3')
  reads.length = 0
  await store.put({ key: bytes('shop/db/password'), value: bytes('hunter4') })
  await store.deleteRange({ key: bytes('shop/motd') })
  await passTimeUntil(page.getByText('5 keys'))
  await row(page, 'db/password').getByText('********').waitFor()
  expect(reads).toEqual(['shop/db/password'])

  await row(page, 'shop/').getByRole('link').click()
  await page.getByRole('textbox', { name: 'Value of shop/' }).getByText('marker').waitFor()
  await button(page, 'Search').click()
  await page.getByRole('searchbox').fill('hunter')
  await page.getByRole('treeitem', { name: 'shop/db/password ********' }).waitFor()
  await page.getByRole('treeitem', { name: 'shop/env {"value":"********"' }).waitFor()
  expect(await page.getByRole('tree').innerText()).not.toContain('hunter')
})

test('a large folder reads only the values in view, also on a phone', async () => {
  await using served = await serveKeys({})
  const put = (_, at) =>
    served.member.store.put({ key: bytes(`many/${10_000 + at}`), value: bytes(`value ${at}`) })
  await Promise.all(Array.from({ length: 5000 }, put))
  const phone = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true }
  await using visitor = await visit(browser, `${served.url}/#/keys`, phone)
  const { page } = visitor
  const reads = valueReads(page)
  await page.getByRole('treeitem', { name: 'many/' }).tap()
  await page.getByText('value 0').waitFor()
  await page.getByRole('rowgroup').evaluate((rows) => rows.scrollTo(0, rows.scrollHeight))
  await page.getByText('value 4999').waitFor()
  expect(reads.length).toBeLessThan(60)
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360)
  await button(page, 'New key').tap()
  expect(await page.getByLabel('Key name').inputValue()).toBe('many/')
})

test('a restricted user sees the states of instances whose settings they can read', async () => {
  await using served = await serveKeys({ 'app/port': '80', 'mail/port': '25' }, '--bcrypt-cost=4')
  const { store } = served.member
  const { id: lease } = await store.leaseGrant({ id: 7n, ttl: 600 })
  const put = async (key, value, fields = {}) =>
    (await store.put({ key: bytes(key), value: bytes(value), ...fields })).header.revision
  const report = (host, fields) =>
    put(`all/${host}`, encodeReport({ host, pid: 1, prefixes: ['app/'], ...fields }), { lease })
  const stateAt = (revision) => stateOf({ revision, layers: [[{ modRevision: revision }]] })
  const cause = await put('app/port', 'eighty')
  const rejected = { ...stateAt(cause), key: 'app/port', reason: markup, cause }
  await report('one', { running: stateAt(cause) })
  await report('two', { running: stateAt(2) })
  await report('three', { running: stateAt(2), rejected })
  await report('four', { running: stateAt(3), prefixes: ['mail/'] })
  await put('all/lock', 'held', { lease })
  await put('all/copy', encodeReport({ host: 'copy', pid: 1, prefixes: ['app/'] }))
  await turnOnAuth(store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/mail/`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await button(page, 'Log in').click()
  await page.getByRole('region', { name: 'Folder mail/' }).getByText('read access to').waitFor()
  await page.goto(`${served.url}/#/keys/all/`)
  const states = { one: 'current', two: 'behind', three: 'rejecting', four: 'unknown' }
  const others = { lock: 'held', copy: '"host":"copy"' }
  for (const [name, text] of Object.entries({ ...states, ...others })) {
    await row(page, name).getByText(text).waitFor()
  }
  const summary = page.getByRole('region', { name: 'Instances' })
  await summary.getByText(`"three" (pid 1) rejected app/port: ${markup}`).waitFor()
  expect(await summary.getByRole('link').getAttribute('href')).toBe(`#/changes/${cause}`)

  await grant(store, 'a', 'mail/', 'mail0')
  await passTimeUntil(summary.getByText('2 current'))
  await report('one', { running: stateAt(await put('app/port', '81')) })
  await passTimeUntil(summary.getByText('2 behind'))
  // An instance need not keep up with a leased key among its settings.
  await report('one', { running: stateAt(await put('app/lock', '1', { lease })) })
  await put('app/lock', '2', { lease })
  await store.deleteRange({ key: bytes('mail/port') })
  await passTimeUntil(row(page, 'four').getByText('behind'))
  await row(page, 'one').getByText('current').waitFor()

  await page.route('**/kv/range', (request) => request.abort())
  await put('app/port', '82')
  await passTimeUntil(page.getByText('Cannot check the instances'))
  expect(await page.getByText('current').count()).toBe(0)
})

test('a new key starts in the open folder, and Ctrl+S saves unless there is a conflict', async () => {
  await using served = await serveKeys({ 'shop/web/port': '80' })
  const { store } = served.member
  const key = bytes('shop/web/host')
  const stored = async () => String((await store.range({ key })).kvs[0]?.value)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/shop/web/`)
  const { page } = visitor
  await page.getByRole('treeitem', { name: 'web/', selected: true }).waitFor()
  await button(page, 'New key').click()
  await page.keyboard.type('host\n')
  const editor = page.getByRole('textbox', { name: 'Value of shop/web/host' })
  await editor.fill('one')
  await editor.press('Control+s')
  await page.getByText('version 1').waitFor()
  await editor.fill('two')
  await editor.press('Meta+s')
  await page.getByText('version 2').waitFor()
  expect(await stored()).toBe('two')

  await editor.fill('mine')
  await store.put({ key, value: bytes('theirs') })
  await passTimeUntil(button(page, 'Overwrite'))
  await page.keyboard.press('Control+s')
  await button(page, 'Discard my changes').click()
  await editor.getByText('theirs').waitFor()
  expect(await stored()).toBe('theirs')
})

test('a key and its folder show that a saved value is rejected, and undo it', async () => {
  await using served = await serveKeys({ 'app/workers': '4', 'app2/port': '25' })
  await using client = connect(served.url)
  const schema = v.object({ workers: v.number() })
  await using _strict = await client.config('app/', schema, { report: 'live/web/' })
  await using _lax = await client.config('app/', v.object({}), { report: 'jobs/' })
  await using _other = await client.config('app2/', v.object({}), { report: 'jobs/' })
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/app/workers`)
  const { page } = visitor
  const summary = page.getByRole('region', { name: 'Instances' })
  await passTimeUntil(summary.getByText('2 current'))
  await page.getByRole('textbox', { name: 'Value of app/workers' }).fill('four')
  await page.keyboard.press('Control+s')
  await button(page, 'Save anyway').click()
  await passTimeUntil(summary.getByText('1 rejecting'))
  await summary.getByText(/rejected app\/workers: ./).waitFor()

  await page.goto(`${served.url}/#/keys/app/`)
  await row(page, 'workers').waitFor()
  await summary.getByRole('button', { name: 'Undo revision' }).click()
  await button(page, 'Undo 1 change').click()
  await passTimeUntil(summary.getByText('2 current'))
  await row(page, 'workers')
    .getByTitle(/^undo of revision \d+$/)
    .waitFor()
  expect(await client.get('app/workers')).toBe('4')
})

test('a rollout shows its stage, the time left and the cause of a halt', async () => {
  const hostile = `${markup}/`
  await using served = await serveKeys({ 'app/workers': '4', [`${hostile}password`]: 'old' })
  await using client = connect(served.url)
  const prefixes = ['app/', hostile]
  const read = async () => {
    const pages = await Promise.all(prefixes.map((prefix) => client.range(prefix)))
    const layers = pages.map(({ entries }) => [{ modRevision: entries[0].revision }])
    return { id: pages[0].revision, state: stateOf({ revision: pages[0].revision, layers }) }
  }
  const stable = await read()
  const lease = await client.lease({ ttlSeconds: 600 })
  const report = ({ id, state }, bakeLeftMs?) => {
    const member = { health: 'ready', runs: [id], bakeLeftMs } as const
    const text = encodeReport({ host: 'a', pid: 1, prefixes, running: state, member })
    return client.put('live/a-1-0123abcd', text, { lease })
  }
  const record = (version?, stage?) => {
    const trial = version && { id: version.id, version, stage, lost: 0, repeats: 0 }
    return client.put(recordKey, encodeRecord({ prefixes, stable, trial, invited: [], wave: [] }))
  }
  await report(stable)
  await record()
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/app/`)
  const { page } = visitor
  const summary = page.getByRole('region', { name: 'Instances' })
  const notice = summary.getByRole('alert')
  await passTimeUntil(summary.getByText(`app/, ${hostile}: stable at revision ${stable.id}`))

  const bad = await client.put('app/workers', 'four')
  const tried = await read()
  await record(tried, { name: 'baking' })
  await report(tried, 45_000)
  await passTimeUntil(summary.getByText(`trial of revision ${bad} baking, at most 45 s left`))
  const failure = { reason: markup, instance: 'a-1-0123abcd' }
  await report(stable)
  await record(tried, { name: 'paused', failure })
  await passTimeUntil(summary.getByText(/paused .*Failure: <img/))
  expect(await notice.count()).toBe(0)

  await record(tried, { name: 'halted', cause: 'failed', failure })
  await passTimeUntil(notice.getByRole('button', { name: `Undo revision ${bad}` }))
  expect(await summary.textContent()).toContain('works with the stable values')
  expect(await notice.textContent()).toContain(
    `halted. "a" (pid 1) failed with the settings: ${markup}`,
  )
  expect(await page.locator('img, b').count()).toBe(0)

  await client.put(`${hostile}password`, 'new')
  await record(await read(), { name: 'halted', cause: 'failed', failure })
  await passTimeUntil(notice.getByText('Possibly bad changes'))
  expect(await notice.getByRole('button').count()).toBe(0)

  await client.delete('live/a-1-0123abcd')
  await page.goto(`${served.url}/#/keys/live/`)
  await passTimeUntil(notice.getByText('"live/a-1-0123abcd", which is gone,'))
})

test('a halted rollout shows in the folder of the reports without any report', async () => {
  await using served = await serveKeys({})
  await using client = connect(served.url)
  const deploy = async (value) => {
    const id = await client.put('app/workers', value)
    return { id, state: stateOf({ revision: id, layers: [[{ modRevision: id }]] }) }
  }
  const [stable, version] = [await deploy('4'), await deploy('four')]
  const stage = { name: 'halted', cause: 'lost', failure: { reason: 'two were killed' } } as const
  const trial = { id: version.id, version, stage, lost: 2, repeats: 0 }
  const record = encodeRecord({ prefixes: ['app/'], stable, trial, invited: [], wave: [] })
  await client.put(recordKey, record)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/live/`)
  const summary = visitor.page.getByRole('region', { name: 'Instances' })
  await passTimeUntil(summary.getByRole('button', { name: `Undo revision ${version.id}` }))
  expect(await summary.textContent()).toMatch(/two were killed.*live\/ --retry.*vanished/)
})

test("a key's page counts only readable reports, and says when it may miss some", async () => {
  await using served = await serveKeys({ 'app/port': '80' }, '--bcrypt-cost=4')
  const { store } = served.member
  const value = bytes(encodeReport({ host: 'web', pid: 1, prefixes: ['app/port'], exact: true }))
  const report = async (folder) => {
    const { id: lease } = await store.leaseGrant({ id: 0n, ttl: 600 })
    await store.put({ key: bytes(`${folder}/web-1-0123abcd`), value, lease })
  }
  await Promise.all(['all', 'all/nested', 'hidden'].map(report))
  await turnOnAuth(store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/app/port`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await button(page, 'Log in').click()
  await page.getByText('2 behind').waitFor()
  expect(await page.getByText('may not be shown').count()).toBe(0)
  await page.route('**/keys/leased', async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), count: '1001' } }),
  )
  await page.clock.fastForward(15_000)
  await passTimeUntil(page.getByText('only 1,000 leases are searched'))
})
