import type { Browser, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

test('Back returns to the search of each history entry', async () => {
  await using served = await serveKeys({ host: 'needle', port: '80' })
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const search = page.getByRole('searchbox', { name: 'Search keys and values' })
  await button(page, 'Search').click()
  await search.fill('needle')
  await page.getByRole('treeitem', { name: 'host' }).click()
  await page.getByRole('heading', { name: 'host' }).waitFor()
  expect(await search.inputValue()).toBe('needle')
  await search.fill('80')
  await page.getByRole('link', { name: 'Topics' }).click()
  await search.waitFor({ state: 'detached' })
  for (const [text, found] of [
    ['80', 'port'],
    ['needle', 'host'],
  ] as const) {
    await page.goBack()
    await expect.poll(() => search.inputValue()).toBe(text)
    await page.getByRole('treeitem', { name: found }).waitFor()
  }
  expect(page.url()).toBe(`${served.url}/#/keys`)
})

test('no key is a blank row', async () => {
  const keys = ['app/', 'app/ ', 'app//', 'app//b']
  await using served = await serveKeys(Object.fromEntries(keys.map((key) => [key, 'value'])))
  await using visitor = await visit(browser, `${served.url}/#/keys/app%2F%2F`)
  const { page } = visitor
  const names = (role: 'tree' | 'table') =>
    expect.poll(() => page.getByRole(role).locator('.key-name').allTextContents())
  await names('tree').toEqual(['app/', 'app/', '" "', '/', 'app//', 'b'])
  await page.getByRole('treeitem', { name: 'app/', exact: true }).click()
  await page.getByRole('textbox', { name: 'Value of app/', exact: true }).waitFor()
  await page.getByRole('treeitem', { name: 'app/ 4' }).click()
  await names('table').toEqual(['app/', '" "', '/', '/b'])
  await button(page, 'List').click()
  await names('tree').toEqual(keys)
})

test('read-only mode offers no Undo, and rejects a write that was started before it', async () => {
  await using served = await serveKeys({ 'app/a': '1', 'app/b': '2' })
  const { store } = served.member
  await using visitor = await visit(browser, `${served.url}/#/keys/app%2Fa`)
  const { page } = visitor
  await button(page, 'Delete').click()
  await button(page, 'Undo').waitFor()
  await button(page, 'Editing').click()
  await button(page, 'Read-only').waitFor()
  expect(await page.locator('.toast').innerText()).toBe('Deleted app/a.')
  await button(page, 'Read-only').click()

  await page.getByRole('textbox', { name: 'Value of app/a' }).fill('new')
  const held = Promise.withResolvers<Route>()
  await page.route('**/*.js', held.resolve, { times: 1 })
  await button(page, 'Create').click()
  const syntaxCheck = await held.promise
  await button(page, 'Editing').click()
  await syntaxCheck.continue()
  await page.getByText('Save failed: the UI is in read-only mode').waitFor()
  await button(page, '1 draft').click()
  await page.getByText('Enable editing to save these drafts.').waitFor()
  expect((await store.range({ key: bytes('app/a') })).kvs).toEqual([])
})
