import type { Browser, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { turnOnAuth } from '../support/users.js'
import {
  answerDialog,
  launchBrowser,
  logIn,
  passTimeUntil,
  serveKeys,
  visit,
  visitWithClock,
} from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const servePayroll = () => serveKeys({ payroll: 'private', a: '1' }, '--bcrypt-cost=4')

async function expectNoTrace(page: Page): Promise<void> {
  await expect.poll(() => page.title()).toBe('Keys · metastore')
  expect(new URL(page.url()).hash).toBe('#/keys')
  expect(await page.content()).not.toMatch(/payroll|private|Undo/)
}

test('a logout removes the key from the title, the URL and the toast', async () => {
  await using served = await servePayroll()
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/keys/payroll`)
  const { page } = visitor
  await logIn(page, 'root', 'secret')
  await button(page, 'Delete').click()
  await button(page, 'Undo').waitFor()
  await button(page, 'Log out').click()
  await button(page, 'Log in').waitFor()
  await expectNoTrace(page)
})

test('a tab from before authentication keeps nothing for whoever logs in', async () => {
  await using served = await servePayroll()
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/payroll`)
  const { page } = visitor
  await page.getByRole('textbox', { name: 'Value of payroll' }).press('x')
  await turnOnAuth(served.member.store)
  await passTimeUntil(button(page, 'Log in'))
  await answerDialog(page, 'accept', () => logIn(page, 'ann', 'hers'))
  await page.getByText('You have read access to:').waitFor()
  await expectNoTrace(page)
})

test("another user does not get the key of an expired session's URL", async () => {
  await using served = await servePayroll()
  const { store } = served.member
  await turnOnAuth(store)
  await using visitor = await visit(browser, `${served.url}/#/keys/payroll`)
  const { page } = visitor
  await logIn(page, 'root', 'secret')
  const userChangePassword = { name: 'root', password: 'new', hashedPassword: '' }
  await store.auth.change({ userChangePassword })
  await page.reload()
  await logIn(page, 'ann', 'hers')
  await page.getByText('You have read access to:').waitFor()
  await expectNoTrace(page)
})

test('a login keeps read-only mode and its switch, and the header names the user', async () => {
  await using served = await serveKeys({ a: '1' }, '--bcrypt-cost=4', '--host-whitelist=db.example')
  await turnOnAuth(served.member.store)
  const url = served.url.replace('127.0.0.1', 'db.example')
  await using visitor = await visit(browser, `${url}/#/keys/a`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await page.getByRole('textbox', { name: 'Value of a' }).waitFor()
  expect(await button(page, 'Delete').count()).toBe(0)
  const name = page.getByRole('banner').getByText('ann', { exact: true })
  for (const width of [360, 721, 861, 1021, 1241]) {
    await page.setViewportSize({ width, height: 800 })
    for (const element of [name, page.getByRole('banner')]) {
      const overflow = await element.evaluate((each) => each.scrollWidth - each.clientWidth)
      expect(overflow, `at ${width} pixels`).toBe(0)
    }
  }
  await button(page, 'Read-only').click()
  await button(page, 'Delete').waitFor()
  await button(page, 'Log out').click()
  await logIn(page, 'root', 'secret')
  await button(page, 'Read-only').waitFor()
})

test('an expired token is renewed, and the rejected save is repeated', async () => {
  await using served = await servePayroll()
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await page.getByRole('textbox', { name: 'Value of a' }).fill('2')
  // The server forgets a token when it expires.
  const expire = (route: Route) =>
    route.continue({ headers: { ...route.request().headers(), authorization: 'forgotten.1' } })
  await page.route('**/kv/txn', expire, { times: 1 })
  const renewal = page.waitForResponse('**/auth/authenticate')
  await Promise.all([renewal, button(page, 'Save').click()])
  await page.getByText('Saved.').waitFor()
})
