import type { Browser, Locator } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { PutRequest, RequestOp } from '../../src/wire/index.js'
import { bytes } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

async function putMany({ member }: ServedMember, prefix: string, count: number, lease = 0n) {
  for (let start = 0; start < count; start += 100) {
    const success = Array.from({ length: Math.min(100, count - start) }, (_, at) => ({
      requestPut: PutRequest.create({
        key: bytes(prefix + String(start + at).padStart(4, '0')),
        lease,
      }),
    }))
    await member.store.txn({ success: success.map((each) => RequestOp.create(each)) })
  }
}

/** Expands the list, and returns its last row. */
async function lastRowOf(scope: Locator, others: string, count: number): Promise<Locator> {
  await scope.getByRole('button', { name: `and ${others} more` }).click()
  const table = scope.locator(`[aria-rowcount="${count}"]`)
  await table.getByRole('rowgroup').press('End')
  const last = table.locator(`[aria-rowindex="${count}"]`)
  await last.waitFor()
  expect(await table.getByRole('row').count()).toBeLessThan(50)
  return last
}

test('a lease lists all of 10,000 keys, and a lock all of its clients', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  for (let lease = 1n; lease <= 13n; lease++) {
    await store.leaseGrant({ id: lease, ttl: 600 })
    await store.put({ key: bytes(`printer/${lease.toString(16)}`), lease })
  }
  await store.leaseGrant({ id: 0x77n, ttl: 600 })
  await putMany(served, 'job/', 10_000, 0x77n)
  await using visitor = await visitWithClock(browser, `${served.url}/#/leases`)
  const { page } = visitor
  const locks = page.getByRole('region', { name: 'Locks' })
  expect(await (await lastRowOf(locks, '3', 13)).textContent()).toBe('waiting lease d')
  await store.leaseRevoke({ id: 1n })
  await passTimeUntil(locks.locator('[aria-rowcount="12"]'))
  await locks.getByRole('button', { name: 'Show fewer' }).click()
  expect(await locks.getByRole('listitem').getByRole('listitem').count()).toBe(10)
  const last = await lastRowOf(page.locator('.leases'), '9,980', 10_000)
  expect(await last.textContent()).toBe('job/9999')
})

test('a deletion and a rollback list all of their keys', async () => {
  await using served = await serveKeys({})
  await served.member.store.leaseGrant({ id: 7n, ttl: 600 })
  await putMany(served, 'app/', 130, 7n)
  await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
  const { page } = visitor
  const dialog = page.getByRole('dialog')
  await page.getByRole('button', { name: 'Delete' }).click()
  expect(await (await lastRowOf(dialog, '30', 130)).textContent()).toBe('app/0129')
  await page.keyboard.press('Escape')
  await page.getByRole('button', { name: 'Roll back…' }).click()
  await dialog.getByLabel('Time or revision').fill('1')
  await dialog.getByText('will be skipped').click()
  expect(await (await lastRowOf(dialog, '30', 130)).textContent()).toBe('app/0129')
})

test('the lease search finds values, but no secrets', async () => {
  await using served = await serveKeys({})
  const { store } = served.member
  const values = {
    'web/config': '{"host": "Worker-7", "password": "hunter2"}',
    'web/token': 'hunter3',
    'web/motd': 'a hunter',
  }
  for (const [key, value] of Object.entries(values)) {
    const { id: lease } = await store.leaseGrant({ ttl: 600 })
    await store.put({ key: bytes(key), value: bytes(value), lease })
  }
  await using visitor = await visit(browser, `${served.url}/#/leases`)
  const { page } = visitor
  const found = () => page.locator('.leases a').allTextContents()
  await page.getByLabel('Search leases').fill('worker-7')
  await expect.poll(found).toEqual(['web/config'])
  await page.getByLabel('Search leases').fill('hunter')
  await expect.poll(found).toEqual(['web/motd'])
  await page.getByRole('link', { name: 'web/motd' }).click()
  await page.getByLabel('Search leases').waitFor({ state: 'detached' })
  await page.goBack()
  expect(await page.getByLabel('Search leases').inputValue()).toBe('hunter')
})
