import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { connect } from '../../src/client/index.js'
import { MetastoreCluster } from '../../src/embed/testing/metastore-cluster.js'
import { bytes } from '../support/requests.js'
import { grant, turnOnAuth } from '../support/users.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

/** The characters of each element that are not clipped. */
function visibleTexts(elements: Locator): Promise<string[]> {
  return elements.evaluateAll((all) =>
    all.map((element) => {
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT)
      let visible = ''
      for (let node = walker.nextNode(); node; node = walker.nextNode()) {
        for (const [at, character] of [...(node.textContent ?? '')].entries()) {
          const range = new Range()
          range.setStart(node, at)
          range.setEnd(node, at + 1)
          const { right } = range.getBoundingClientRect()
          let isClipped = false
          for (let box = node.parentElement; box; box = box.parentElement) {
            isClipped ||= right > box.getBoundingClientRect().right + 1
          }
          if (!isClipped) visible += character
        }
      }
      return visible
    }),
  )
}

test('long names keep the part that differs, and search results show the match', async () => {
  const nameOf = (shard: string) =>
    `company/platform/services/production/europe-west/payments/${shard}/database/connection/settings/primary/pool`
  const value = `${'filler '.repeat(100)}<b>Production</b> password=hunter2`
  await using served = await serveKeys({ [nameOf('alpha')]: value, [nameOf('bravo')]: '' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('treeitem').click()
  await page.getByRole('link', { name: nameOf('bravo').slice(8) }).waitFor()
  expect(await visibleTexts(page.getByRole('table').getByRole('link'))).toEqual([
    expect.stringContaining('alpha'),
    expect.stringContaining('bravo'),
  ])

  await page.getByRole('button', { name: 'Search' }).click()
  await page.getByRole('searchbox').fill('production')
  await expect
    .poll(() => visibleTexts(page.getByRole('treeitem').locator('mark')))
    .toEqual(['production', 'Production', 'production'])
  const [first, second] = await visibleTexts(page.getByRole('treeitem'))
  expect([first, second]).toEqual([
    expect.stringContaining('alpha'),
    expect.stringContaining('bravo'),
  ])

  await page.getByRole('searchbox').fill('hunter2')
  const found = page.getByRole('treeitem').filter({ hasText: 'filler' })
  await page.getByText('1 found').waitFor()
  expect(await found.textContent()).not.toContain('hunter2')
})

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

test('top ranks clients by what they wrote', async () => {
  await using served = await serveKeys({})
  await using writer = connect(served.url)
  await writer.put('large/1', 'x'.repeat(50_000))
  await using reader = connect(served.url)
  for (let i = 0; i < 5; i++) await reader.get('large/1')
  await using visitor = await visit(browser, `${served.url}/#/top`)
  const clients = visitor.page.getByRole('region', { name: 'Clients' })
  await clients.getByRole('button', { name: 'Written' }).click()
  const cells = clients.getByRole('row').nth(1).getByRole('cell')
  await expect
    .poll(async () => (await cells.allTextContents()).slice(-2))
    .toEqual(['1', '48.8 KiB'])
})

test('leases are paged and searched, and a key links to its lease', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  for (let id = 1n; id <= 60n; id++) await store.leaseGrant({ id, ttl: 600 })
  await store.put({ key: bytes('workers/last'), lease: 60n })
  await using visitor = await visit(browser, `${served.url}/#/leases`)
  const { page } = visitor
  const key = page.getByRole('link', { name: 'workers/last' })
  await page.getByText('1–50 of 60').waitFor()
  await button(page, 'Next').click()
  await key.waitFor()
  expect(await page.getByRole('meter').count()).toBe(10)
  await page.getByRole('searchbox').fill('WORKERS')
  await expect.poll(() => page.getByRole('meter').count()).toBe(1)
  await key.click()
  await page.getByRole('link', { name: 'lease 3c' }).click()
  await page.getByRole('heading', { name: 'Lease 3c' }).waitFor()
  await key.waitFor()
  expect(await page.getByRole('meter').count()).toBe(1)
})

test('a renewed lock does not run down to zero, and registrations have no leader', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  await using client = connect(served.url)
  await using _lock = await client.lock('printer')
  for (const lease of [0xan, 0xbn]) {
    await store.leaseGrant({ id: lease, ttl: 600 })
    const key = bytes(`services/api/${lease.toString(16)}`)
    await store.put({ key, value: bytes(`10.0.0.${lease}`), lease })
  }
  await using visitor = await visitWithClock(browser, `${served.url}/#/leases`)
  const { page } = visitor
  await page.getByText('holder').waitFor()
  // The page's time passes beyond the TTL before the next response.
  await page.route('**/keys/leased', () => {})
  await page.clock.setSystemTime(Date.now() + 300_000)
  await page.clock.runFor(1000)
  expect(await page.locator('.time').allTextContents()).not.toContain('0 s')
  const services = page.getByRole('list', { name: 'services/api' }).getByRole('listitem')
  expect(await services.allTextContents()).toEqual(['10.0.0.10', '10.0.0.11'])
})

test('a user sees the topics that she may read, until a permission is removed', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  await using client = connect(served.url)
  for (const name of ['jobs', 'orders', 'payroll']) await client.topics.create(name)
  await turnOnAuth(store)
  for (const name of ['jobs', 'orders']) await grant(store, 'a', `__metastore/topics/${name}`)
  await using visitor = await visitWithClock(browser, `${served.url}/#/topics`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await button(page, 'Log in').click()
  await page.getByText('orders').click()
  await page.getByRole('heading', { name: 'Latest records' }).waitFor()
  expect(await page.locator('summary strong').allTextContents()).toEqual(['jobs', 'orders'])

  const key = bytes('__metastore/topics/orders')
  await store.auth.change({ roleRevokePermission: { role: 'a', key, rangeEnd: bytes('') } })
  await passTimeUntil(page.getByRole('group').getByRole('alert').getByText('Permission denied'))
  expect(await page.getByRole('heading', { name: 'Latest records' }).count()).toBe(0)
})

test('without a quorum, Leases and Topics show an error instead of old data', async () => {
  await using cluster = await MetastoreCluster.create(3)
  const { name, endpoints } = await cluster.leader()
  await using client = connect(endpoints[0])
  await client.topics.create('orders')
  await fetch(`http://${endpoints[0]}/v3/lease/grant`, { method: 'POST', body: '{"TTL":600}' })
  await using leases = await visit(browser, `http://${endpoints[0]}/#/leases`)
  await using topics = await visit(browser, `http://${endpoints[0]}/#/topics`)
  await topics.page.getByText('orders').click()
  const shown = [leases.page.getByRole('meter'), topics.page.getByRole('table')]
  for (const each of shown) await each.waitFor()
  for (const member of cluster.members) if (member.name !== name) await cluster.kill(member.name)
  for (const each of shown) {
    await each.waitFor({ state: 'detached' })
    await each.page().getByRole('main').getByRole('alert').waitFor()
  }
})

test('New key focuses the editor, and says when the name is taken', async () => {
  await using served = await serveKeys({ taken: 'old' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const submit = async (name: string) => {
    await button(page, 'New key').click()
    await page.getByLabel('Key name').fill(name)
    await page.keyboard.press('Enter')
  }
  await submit('taken')
  await page.getByRole('alert').getByText('already exists').waitFor()
  await page.getByRole('link', { name: 'Open it' }).click()
  await page.getByLabel('Value of taken').waitFor()
  await submit('fresh')
  await page.getByLabel('Value of fresh').waitFor()
  await page.keyboard.type('typed')
  expect(await page.getByLabel('Value of fresh').textContent()).toBe('typed')
})
