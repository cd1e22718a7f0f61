import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { PutRequest, RequestOp } from '../../src/wire/index.js'
import { bytes, deleteOp, putOp } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(async () => {
  await browser?.close()
})

const leasedPut = (key: string) =>
  RequestOp.create({ requestPut: PutRequest.create({ key: bytes(key), lease: 7n }) })

async function values({ member }: ServedMember): Promise<string[]> {
  const { kvs } = await member.store.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  return kvs.map(({ key, value }) => `${key}=${value}`)
}

function group(page: Page, revision: number): Locator {
  return page.getByRole('group', { name: `Revision ${revision}`, exact: true })
}

function undoButton(within: Page | Locator): Locator {
  return within.getByRole('button', { name: 'Undo this change' })
}

test('undoes one revision, and overwrites only the later changes that were confirmed', async () => {
  await using served = await serveKeys({ 'shop/discount': '10', 'shop/gone': 'dear' })
  const { store } = served.member
  const put = (key: string, value: string) => store.txn({ success: [putOp(key, value)] })
  await store.leaseGrant({ id: 7n, ttl: 600 })
  const bad = [putOp('shop/discount', '100'), deleteOp('shop/gone'), putOp('shop/new', 'x')]
  await store.txn({ success: [...bad, leasedPut('shop/lock')] })
  await put('shop/other', 'good')
  const phone = { viewport: { width: 360, height: 740 } }
  await using visitor = await visit(browser, `${served.url}/#/changes`, phone)
  const { page } = visitor
  await undoButton(group(page, 4)).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('1 to add · 1 to change · 1 to delete').waitFor()
  await dialog.getByRole('option', { name: 'change shop/discount 100 → 10' }).waitFor()
  expect(await dialog.locator('.skipped li').allInnerTexts()).toEqual(['shop/lock'])
  expect(await dialog.evaluate((box) => box.scrollWidth - box.clientWidth)).toBe(0)

  const apply = dialog.getByRole('button', { name: 'Undo 3 changes' })
  const overwrite = dialog.getByLabel('Overwrite the later changes')
  await dialog.getByLabel('Reason').fill('typo')
  for (const revision of [6, 7]) {
    await put('shop/new', `v${revision}`)
    const before = await values(served)
    await apply.click()
    await dialog.getByText(`shop/new was changed again in revision ${revision}.`).waitFor()
    await dialog.getByText('shop/new changed after the preview').waitFor()
    expect(await dialog.getByRole('option').first().textContent()).toBe(
      `conflictshop/newv${revision} → (deleted)`,
    )
    expect(await apply.isDisabled()).toBe(true)
    expect(await values(served)).toEqual(before)
    await overwrite.check()
  }
  await apply.click()
  await page.getByText('Undid revision 4 in revision 8.').waitFor()
  const undone = ['shop/discount=10', 'shop/gone=dear', 'shop/lock=', 'shop/other=good']
  expect(await values(served)).toEqual(undone)

  await page.goto(`${served.url}/#/changes/8`)
  await page.getByRole('link', { name: 'Show all changes' }).waitFor()
  await group(page, 8).getByText('typo').waitFor()
  expect(await page.getByRole('group').count()).toBe(1)
  await page.goto(`${served.url}/#/changes/4`)
  await group(page, 4).getByText('shop/lock').waitFor()
  await undoButton(page).click()
  await dialog.getByText('Nothing to undo').waitFor()
  await page.goto(`${served.url}/#/changes/99`)
  await page.getByText('Revision 99 does not exist yet.').waitFor()
  await page.goto(`${served.url}/#/changes/0`)
  await page.getByText('"0" is not a revision number.').waitFor()
})

test('a restricted user undoes only readable, uncompacted revisions', async () => {
  await using served = await serveKeys({ 'a/1': 'first' })
  const { store } = served.member
  await store.txn({ success: [putOp('a/1', 'second')] })
  await store.txn({ success: [putOp('a/1', 'third'), putOp('b/1', 'for others')] })
  await store.txn({ success: [putOp('a/1', 'fourth')] })
  await store.compact({ revision: 3 })
  await turnOnAuth(store)
  await using visitor = await visit(browser, `${served.url}/#/history/a%2F1`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await page.getByRole('button', { name: 'Log in' }).click()
  const dialog = page.getByRole('dialog')
  const open = async (revision: number) => {
    await page.getByRole('button', { name: `· revision ${revision}` }).click()
    await undoButton(page).click()
  }
  for (const [revision, problem] of [
    [3, /^Cannot undo: .*compacted/],
    [4, /^Cannot undo: .*cannot read/],
  ] as const) {
    await open(revision)
    await dialog.getByRole('alert').getByText(problem).waitFor()
    expect(await dialog.innerText()).not.toContain('b/1')
    await dialog.getByRole('button', { name: 'Cancel' }).click()
  }
  await open(5)
  await dialog.getByRole('button', { name: 'Undo 1 change' }).click()
  await page.getByText('Undid revision 5').waitFor()
  expect(await values(served)).toEqual(['a/1=third', 'b/1=for others'])
})

test('finds an edit below more leased changes than one request scans, and scans them once', async () => {
  await using served = await serveKeys({ 'app/port': '80' })
  const { store } = served.member
  await store.leaseGrant({ id: 7n, ttl: 600 })
  const success = Array.from({ length: 100 }, (_, at) => leasedPut(`locks/${at}`))
  for (let count = 0; count < 450; count++) await store.txn({ success })
  await store.leaseRevoke({ id: 7n })
  await using visitor = await visitWithClock(browser, `${served.url}/#/changes`)
  const { page } = visitor
  await group(page, 2).waitFor()
  const starts = new Set<unknown>()
  page.on('request', (request) => {
    if (request.url().endsWith('history/list')) starts.add(request.postDataJSON().since_revision)
  })
  await store.deleteRange({ key: bytes('app/port') })
  await passTimeUntil(group(page, 454))
  expect(await page.locator('.changes li .tag').allInnerTexts()).toEqual(['Deleted', 'Created'])
  expect([...starts]).toEqual([453])
  expect(await page.getByRole('button', { name: 'Load older changes' }).count()).toBe(0)
  await page.getByLabel('Show leased keys').check()
  await group(page, 453).getByText('lease revoked').waitFor()
  await page.getByRole('button', { name: 'Editing' }).click()
  await undoButton(page).first().waitFor({ state: 'detached' })
})

test('escapes a right-to-left override in Changes and in the undo dialog', async () => {
  await using served = await serveKeys({ 'a\u202eb': 'c\u202ed' })
  await using visitor = await visitWithClock(browser, `${served.url}/#/changes`)
  const { page } = visitor
  await page.getByText('a\\u202eb').waitFor()
  await page.getByRole('button', { name: 'Undo this change' }).click()
  await page.getByRole('option').getByText('c\\u202ed').click()
  await page.getByRole('textbox', { name: 'Diff of' }).getByText('c\\u202ed').waitFor()
  expect(await page.locator('body').innerText()).not.toContain('\u202e')
})

test('hides a rollout state key, and skips it in an undo and a rollback', async () => {
  const record = 'shop/instances/.rollout/0123456789abcdef/record'
  await using served = await serveKeys({ 'shop/color': 'red', 'shop/size': '1', [record]: 'kept' })
  const phone = { viewport: { width: 360, height: 740 } }
  await using visitor = await visit(browser, `${served.url}/#/changes`, phone)
  const { page } = visitor
  await group(page, 3).waitFor()
  expect(await group(page, 4).count()).toBe(0)
  await page.getByLabel('Show leased keys and rollout state').check()
  expect(await page.locator('header.title').evaluate((it) => it.scrollWidth - it.clientWidth)).toBe(
    0,
  )
  await undoButton(group(page, 4)).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('Nothing to undo: these keys belong to their clients.').waitFor()
  await dialog.getByRole('button', { name: 'Cancel' }).click()
  await group(page, 2).getByRole('button', { name: 'Roll back to this point' }).click()
  await dialog.getByText('1 rollout state key will be skipped').waitFor()
  await dialog.getByRole('button', { name: 'Delete 1 key' }).click()
  await page.getByText('Rolled back 1 key to revision 2. Skipped 1 rollout state key.').waitFor()
  expect(await values(served)).toEqual(['shop/color=red', `${record}=kept`])
})
