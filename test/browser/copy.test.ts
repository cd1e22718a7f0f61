import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

const environments = {
  'app/live/db/host': 'live-db',
  'app/live/old': 'x',
  'app/live/port': '80',
  'app/live/workers': '2',
  'app/test/db/host': 'test-db',
  'app/test/password': 'hush',
  'app/test/port': '80',
  'app/test/workers': '4',
}

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

function put({ member }: ServedMember, key: string, value: string, lease = 0n) {
  return member.store.put({ key: bytes(key), value: bytes(value), lease })
}

async function stored({ member }: ServedMember): Promise<Record<string, string>> {
  const { kvs } = await member.store.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  return Object.fromEntries(kvs.map(({ key, value }) => [String(key), String(value)]))
}

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

/** Opens a dialog by keyboard, and types after the parent folder in its first field. */
async function open(page: Page, action: string, sibling: string): Promise<Locator> {
  await button(page, `${action}…`).press('Enter')
  const dialog = page.getByRole('dialog', { name: action })
  await dialog.getByText('Enter a folder.').waitFor()
  await page.keyboard.type(sibling)
  return dialog
}

test('Compare works in read-only mode, which hides Copy and Rename', async () => {
  await using served = await serveKeys(environments)
  await using visitor = await visit(browser, `${served.url}/#/keys/app/test/`)
  const { page } = visitor
  await button(page, 'Editing').click()
  await button(page, 'Copy…').waitFor({ state: 'detached' })
  expect(await button(page, 'Rename…').count()).toBe(0)
  const dialog = await open(page, 'Compare', 'liv')
  await dialog.getByRole('alert').getByText('Cannot compare').waitFor()
  await page.keyboard.type('e')
  await dialog
    .getByText('2 different · 1 only in app/test/ · 1 only in app/live/ · 1 equal')
    .waitFor()
  expect(await dialog.getByRole('option').allTextContents()).toEqual([
    'differsapp/live/db/hosttest-db → live-db',
    'onlyapp/live/oldx',
    'onlyapp/test/password********',
    'differsapp/live/workers4 → 2',
  ])
})

test('Copy selects and prunes, stops for a change after the preview, and is undone', async () => {
  await using served = await serveKeys(environments)
  await using visitor = await visit(browser, `${served.url}/#/keys/app/test/`)
  const { page } = visitor
  const dialog = await open(page, 'Copy', 'live')
  await dialog.getByText('app/test/ to app/live/: 1 to add · 2 to change · 0 to delete').waitFor()
  await dialog.getByLabel('Only').fill('workers, password,')
  await button(page, 'Copy 2 keys').waitFor()
  await dialog.getByLabel('Only').clear()
  await dialog.getByLabel('Except').fill('bd/')
  await dialog.getByRole('alert').getByText('Cannot copy').waitFor()
  await dialog.getByLabel('Except').fill('db/')
  await dialog.getByLabel('Prune').press('Space')
  const apply = button(page, 'Copy 2 keys and delete 1')
  await apply.waitFor()
  expect(await page.content()).not.toContain('hush')

  const { header } = await put(served, 'app/test/workers', '8')
  const before = await stored(served)
  await apply.press('Enter')
  await dialog.getByRole('alert').getByText('Copy failed').waitFor()
  await dialog.getByRole('option', { name: 'change app/live/workers 2 → 8' }).waitFor()
  expect(await stored(served)).toEqual(before)
  await apply.press('Enter')
  await page.getByText('Copied 3 changes to app/live/.').waitFor()
  const copied = { 'app/live/old': undefined, 'app/live/password': 'hush', 'app/live/workers': '8' }
  expect(await stored(served)).toEqual({ ...before, ...copied })
  expect(served.member.store.header().revision).toBe(header.revision + 1)
  await button(page, 'Undo').press('Enter')
  await page.getByText('Copy undone.').waitFor()
  expect(await stored(served)).toEqual(before)
})

test('Rename overwrites only what was confirmed, and its Undo keeps a later change', async () => {
  await using served = await serveKeys({ 'password/a': 'hush1', 'password/b': 'hush2', 'c/b': '1' })
  const { id: lease } = await served.member.store.leaseGrant({ ttl: 600 })
  await put(served, 'password/lock', '', lease)
  await using visitor = await visit(browser, `${served.url}/#/keys/password/`)
  const { page } = visitor
  const dialog = await open(page, 'Rename', 'c')
  await dialog.getByText('1 leased key will be skipped').waitFor()
  await dialog.getByRole('option', { name: 'add c/a' }).click()
  await dialog.getByText('Secrets are masked.').waitFor()
  expect(await page.content()).not.toContain('hush')
  expect(await dialog.getByRole('option').first().textContent()).toMatch(/^conflictc\/b/)
  const apply = button(page, 'Rename 2 keys')
  expect(await apply.isDisabled()).toBe(true)

  await dialog.getByLabel('Rename anyway').check()
  await put(served, 'c/a', 'theirs')
  await apply.click()
  await dialog.getByRole('option', { name: 'conflict c/a' }).waitFor()
  expect(await apply.isDisabled()).toBe(true)
  await dialog.getByLabel('Rename anyway').check()
  await apply.click()
  await page.getByRole('region', { name: 'Folder c/' }).waitFor()
  await put(served, 'c/a', 'later')
  await button(page, 'Undo').click()
  await page.getByText('Undo failed: c/a has changed since').waitFor()
  expect(await stored(served)).toEqual({ 'c/a': 'later', 'c/b': 'hush2', 'password/lock': '' })
})

test('a restricted user renames 10,000 keys, but only within their permissions', async () => {
  await using served = await serveKeys({}, '--bcrypt-cost=4')
  await Promise.all(Array.from({ length: 10_000 }, (_, at) => put(served, `a1/${10_000 + at}`, '')))
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/keys/a1/`)
  const { page } = visitor
  await page.getByLabel('User').fill('ann')
  await page.getByLabel('Password').fill('hers')
  await button(page, 'Log in').click()
  await page.getByText('10,000 keys').waitFor()
  const dialog = await open(page, 'Rename', 'b')
  await dialog.getByText(/Cannot rename: .*permission/).waitFor()
  await dialog.getByLabel('New name').fill('a2')
  await dialog.getByRole('listbox').press('End')
  await dialog.getByRole('option', { name: 'delete a1/19999', selected: true }).waitFor()
  expect(await dialog.getByRole('option').count()).toBeLessThan(50)
  await button(page, 'Rename 10,000 keys').click()
  await page.getByRole('region', { name: 'Folder a2/' }).waitFor()
  await button(page, 'Undo').click()
  await page.getByRole('region', { name: 'Folder a1/' }).getByText('10,000 keys').waitFor()
})
