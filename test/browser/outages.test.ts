import type { Browser, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'
import { startMember } from '../support/member-process.js'
import { bytes } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { grant, turnOnAuth } from '../support/users.js'
import {
  launchBrowser,
  logIn,
  passTimeUntil,
  post,
  serveKeys,
  visit,
  visitWithClock,
} from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const banner = (page: Page, text: string | RegExp) => page.getByRole('alert').getByText(text)

test('a paused member is a connection problem, and is not healthy', async () => {
  await using folder = await temporaryFolder('browser')
  await using member = await startMember({ engine: 'memory', dataDirectory: folder.path })
  await using visitor = await visitWithClock(browser, `http://${member.endpoint}`)
  const { page } = visitor
  const healthy = page.getByRole('heading', { name: 'Healthy' })
  await healthy.waitFor()
  await page.getByText('leader: default').waitFor()
  process.kill(member.process.pid, 'SIGSTOP')
  try {
    await passTimeUntil(banner(page, /Connection problem.*Last up to date at/))
    await page.getByRole('heading', { name: 'Health unknown' }).waitFor()
    expect(await page.getByText('leader').count()).toBe(0)
  } finally {
    process.kill(member.process.pid, 'SIGCONT')
  }
  await passTimeUntil(healthy)
})

test('the overview follows an added and a removed member', async () => {
  await using cluster = await MetastoreCluster.create(1)
  const url = `http://${cluster.endpoints[0]}`
  await using visitor = await visitWithClock(browser, url)
  const { page } = visitor
  await page.getByText('1 member ·').waitFor()
  // The learner never starts. Its port is that of a server of this test.
  await using other = await serveKeys({})
  const added = await post(url, 'cluster/member/add', { peerURLs: [other.url], isLearner: true })
  await passTimeUntil(page.getByText('2 members ·'))
  await post(url, 'cluster/member/remove', { ID: added.member.ID })
  await passTimeUntil(page.getByText('1 member ·'))
})

test('without a quorum, Leases and Topics give the age of their data', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const url = `http://${cluster.endpoints[0]}`
  await post(url, 'metastore/topics/create', {
    name: 'orders',
    partitions: 1,
    replication_factor: 3,
  })
  await using visitor = await visitWithClock(browser, `${url}/#/topics`)
  const { page } = visitor
  await page.getByText('orders').click()
  await page.getByRole('table').waitFor()
  cluster.partition(['a'])
  const noQuorum = banner(page, /No quorum.*Last up to date at/)
  await passTimeUntil(noQuorum)
  await page.getByRole('link', { name: 'Leases' }).click()
  await passTimeUntil(noQuorum)
  cluster.heal()
  await passTimeUntil(page.getByText('No leases.'))
  await passTimeUntil(page.locator('body', { hasNotText: 'No quorum' }))
})

test('only a write that timed out has an unknown outcome', async () => {
  await using served = await serveKeys({ a: '1' }, '--bcrypt-cost=4')
  await turnOnAuth(served.member.store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  const json = { code: 14, message: 'etcdserver: request timed out' }
  const timeOut = (route: Route) => route.fulfill({ status: 503, json })
  await page.route('**/auth/authenticate', timeOut, { times: 1 })
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await page.keyboard.press('Enter')
  const timedOut = 'the request timed out (no quorum, or an overloaded cluster)'
  expect(await page.getByRole('alert').innerText()).toBe(timedOut)
  await logIn(page, 'ann', 'hers')
  const value = page.getByRole('textbox', { name: 'Value of a' })
  await value.fill('2')
  await page.route(/kv\/(txn|range)$/, timeOut)
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(`Save failed: ${timedOut}; the outcome is unknown`).waitFor()
  await page.getByText(`May be out of date: ${timedOut}.`).waitFor()
  // The read is repeated although the revision is the same.
  await page.unrouteAll()
  await passTimeUntil(page.locator('.panel', { hasNotText: 'May be out of date' }))
  expect(await value.innerText()).toBe('2')
})

test('a request may take minutes while the member responds to others', async () => {
  await using served = await serveKeys({ a: '1' })
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  const held = Promise.withResolvers<Route>()
  await page.route('**/kv/txn', held.resolve)
  await page.getByRole('textbox', { name: 'Value of a' }).fill('2')
  await page.getByRole('button', { name: 'Save' }).click()
  const save = await held.promise
  for (const name of 'bcdefg') {
    await served.member.store.put({ key: bytes(name) })
    await page.clock.fastForward(20_000)
    await page.getByRole('treeitem', { name, exact: true }).waitFor()
  }
  await save.continue()
  await page.getByText('Saved.').waitFor()
})

test('a removed permission hides the open key and topic, and keeps a draft', async () => {
  await using served = await serveKeys({ mine: 'old' }, '--bcrypt-cost=4')
  const { store } = served.member
  await post(served.url, 'metastore/topics/create', {
    name: 'orders',
    partitions: 1,
    replication_factor: 1,
  })
  await post(served.url, 'metastore/topics/append', { topic: 'orders', records: [btoa('first')] })
  await turnOnAuth(store)
  const allow = () => grant(store, 'a', '_', 'z')
  const range = { key: bytes('_'), rangeEnd: bytes('z') }
  const deny = () => store.auth.change({ roleRevokePermission: { role: 'a', ...range } })
  await allow()
  await using visitor = await visitWithClock(browser, `${served.url}/#/topics`)
  const { page } = visitor
  const denied = page.getByText('permission denied').first()
  await logIn(page, 'ann', 'hers')
  await page.getByText('orders').click()
  const record = page.getByText('first', { exact: true })
  await record.waitFor()
  await deny()
  await passTimeUntil(page.locator('main', { hasText: /permission/, hasNot: record }))

  await allow()
  await page.goto(`${served.url}/#/keys/mine`)
  const value = page.getByRole('textbox', { name: 'Value of mine' })
  await value.fill('draft')
  await deny()
  await passTimeUntil(denied)
  expect(await value.isVisible()).toBe(false)
  expect(await page.getByRole('button', { name: /^(Save|Delete)$/ }).count()).toBe(0)
  await allow()
  await passTimeUntil(value.getByText('draft'))
})

test('a search result follows an edit, a deletion and its undo', async () => {
  await using served = await serveKeys({ one: 'needle 1', two: 'needle 2' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('searchbox').fill('needle')
  const row = page.getByRole('treeitem', { name: 'two' })
  await row.getByText('needle 2').click()
  await page.getByRole('textbox', { name: 'Value of two' }).fill('edited')
  await page.getByRole('button', { name: 'Save' }).click()
  await row.getByText('edited').waitFor()
  await page.getByRole('button', { name: 'Delete', exact: true }).click()
  await row.getByText('deleted').waitFor()
  await page.getByRole('button', { name: 'Undo' }).click()
  await row.getByText('edited').waitFor()
})
