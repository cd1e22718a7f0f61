import type { Browser, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { grant, turnOnAuth } from '../support/users.js'
import { launchBrowser, logIn, passTimeUntil, serveKeys, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const box = (page: Page, name: string, checked?: boolean) =>
  page.getByRole('checkbox', { name, exact: true, checked })

async function openUsers() {
  const stack = new AsyncDisposableStack()
  const served = stack.use(await serveKeys({}, '--bcrypt-cost=4'))
  const { store } = served.member
  await turnOnAuth(store)
  const { page } = stack.use(await visitWithClock(browser, `${served.url}/#/users`))
  await logIn(page, 'root', 'secret')
  return { page, store, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}

/** The next such request fails, after the server has applied it or before it arrives. */
function lose(page: Page, path: string, what: 'request' | 'response') {
  const handler = async (route: Route) => {
    if (what === 'response') await route.fetch()
    await route.abort()
  }
  return page.route(`**/v3/auth/${path}`, handler, { times: 1 })
}

test("a user's dialog shows the server's state after a lost response or another's change", async () => {
  await using opened = await openUsers()
  const { page, store } = opened
  const unknown = page.getByText('the outcome is unknown')
  await store.auth.change({ roleAdd: { name: 'b' } })
  await button(page, 'Edit user ann').click()
  await passTimeUntil(box(page, 'b'))
  await lose(page, 'user/grant', 'response')
  await box(page, 'b').click()
  await unknown.waitFor()
  await box(page, 'b', true).waitFor()
  await store.auth.change({ userRevokeRole: { name: 'ann', role: 'b' } })
  await passTimeUntil(box(page, 'b', false))
  await box(page, 'b').click()
  await page.getByText('Granted role b to ann.').waitFor()
  await store.auth.change({ userRevokeRole: { name: 'ann', role: 'b' } })
  await passTimeUntil(box(page, 'b', false))
  await lose(page, 'user/revoke', 'request')
  await box(page, 'a').click()
  await button(page, 'Revoke role').click()
  await unknown.waitFor()
  await box(page, 'a', true).waitFor()
  // The user is deleted between the list of names and the request for its roles.
  const requested = Promise.withResolvers()
  await page.route('**/v3/auth/user/get', async (route) => {
    if (route.request().postDataJSON().name === 'ann') {
      requested.resolve()
      await deletion
    }
    await route.continue()
  })
  const deletion = requested.promise.then(() => store.auth.change({ userDelete: { name: 'ann' } }))
  await store.auth.change({ roleAdd: { name: 'c' } })
  await passTimeUntil(page.getByText('This user no longer exists.'))
  expect(await page.getByRole('dialog').locator('input, button:enabled').allInnerTexts()).toEqual([
    'Done',
  ])
})

test("a role's dialog does too, and describes a range without an end", async () => {
  await using opened = await openUsers()
  const { page, store } = opened
  await button(page, 'Edit role a').click()
  await grant(store, 'a', 'm', '\0')
  await passTimeUntil(page.getByRole('dialog').getByText('read/write all keys from m onward'))
  await lose(page, 'role/revoke', 'response')
  await button(page, 'Remove all keys from m onward').click()
  await button(page, 'Remove permission').click()
  await button(page, 'Remove all keys from m onward').waitFor({ state: 'detached' })
  await lose(page, 'role/delete', 'response')
  await button(page, 'Delete role').click()
  await page.getByRole('dialog', { name: /\?$/ }).getByText('Delete role', { exact: true }).click()
  await page.getByText('This role no longer exists.').waitFor()
  expect(await button(page, 'Add').count()).toBe(0)
})

test('a space around a new name or prefix is named, and an existing name stays usable', async () => {
  await using opened = await openUsers()
  const { page, store } = opened
  for (const [kind, name, side] of [
    ['user', ' alice', 'begins'],
    ['role', 'ops ', 'ends'],
  ]) {
    await button(page, `New ${kind}`).click()
    await page.getByLabel('Name').fill(name)
    if (kind === 'user') await page.getByLabel('Password').fill('p')
    await button(page, 'Create').click()
    await page.getByText(`the name "${name}" ${side} with whitespace`).waitFor()
    await button(page, 'Cancel').click()
  }
  expect((await store.auth.users()).users).toEqual(['ann', 'root'])
  await button(page, 'Edit role a').click()
  await page.getByLabel('Key', { exact: true }).fill('shop/ ')
  await button(page, 'Add').click()
  await page.getByText('the prefix "shop/ " ends with whitespace').waitFor()
  await button(page, 'Keep whitespace').click()
  await button(page, 'Remove "shop/ "…').waitFor()
  await button(page, 'Done').click()

  await store.auth.changeUser({ name: ' alice', create: true, password: 'p' })
  await button(page, 'Log out').click()
  await logIn(page, ' alice', 'p')
  await button(page, 'Log out').click()
  await page.getByLabel('User', { exact: true }).fill('root ')
  await page.getByLabel('Password').fill('secret')
  await button(page, 'Log in').click()
  await page.getByText('the name "root " ends with whitespace').waitFor()
  await logIn(page, 'root', 'secret')
  await button(page, 'Edit user " alice"').click()
  await button(page, 'Delete user').click()
  await page.getByRole('dialog', { name: /\?$/ }).getByText('Delete user', { exact: true }).click()
  await button(page, 'Done').waitFor({ state: 'detached' })
  expect((await store.auth.users()).users).toEqual(['ann', 'root'])
})
