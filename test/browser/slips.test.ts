import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

const button = (place: Page | Locator, name: string) =>
  place.getByRole('button', { name, exact: true })

/** Collects the paths of the page's write requests. */
function writesOf(page: Page) {
  const writes: string[] = []
  page.on('request', (request) => {
    const path = request.url().replace(/.*\/v3\//, '')
    const isWrite = /\/(grant|revoke|delete|changepw|enable|disable|rollback)$/.test(path)
    if (isWrite || /request_(put|delete_range)/.test(request.postData() ?? '')) writes.push(path)
  })
  return writes
}

const slips = {
  'a double click': (control: Locator) => control.dblclick(),
  'a repeated Enter': async (control: Locator) => {
    await control.focus()
    for (let count = 0; count < 3; count++) await control.page().keyboard.press('Enter')
  },
  'a held Enter': async (control: Locator) => {
    await control.focus()
    for (let count = 0; count < 4; count++) await control.page().keyboard.down('Enter')
    await control.page().keyboard.up('Enter')
  },
}

/** No slip on the control writes, and a double click on the confirmation writes once. */
async function expectConfirmation(control: Locator, action: string, path: string) {
  const page = control.page()
  const writes = writesOf(page)
  const confirming = button(page.getByRole('dialog', { name: /\?$/ }), action)
  const { keyboard, mouse } = page
  const key = (await control.getAttribute('type')) === 'checkbox' ? 'Space' : 'Enter'
  await control.press(key)
  await confirming.waitFor()
  await keyboard.press('Enter')
  await confirming.waitFor({ state: 'detached' })
  await control.dblclick()
  // The worst case: the second click lands on the confirming button.
  await confirming.hover()
  await mouse.down({ clickCount: 2 })
  await mouse.up({ clickCount: 2 })
  await confirming.waitFor()
  expect(writes).toEqual([])
  const [response] = await Promise.all([page.waitForResponse(`**/${path}`), confirming.dblclick()])
  expect([response.status(), writes]).toEqual([200, [path]])
}

test('changes to access need a confirmation that no slip gives', async () => {
  await using served = await serveKeys({})
  await served.member.store.leaseGrant({ ttl: 600 })
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  const check = (name: string, path: string, action = name) =>
    expectConfirmation(button(page, name), action, path)
  await page.getByLabel('User', { exact: true }).fill('root')
  await page.getByLabel('Password').fill('secret')
  await page.keyboard.press('Enter')
  await check('Disable authentication', 'auth/disable')
  await button(page, 'Log out').waitFor({ state: 'detached' })

  await button(page, 'Edit user ann').click()
  const root = page.getByRole('checkbox', { name: 'root' })
  await expectConfirmation(root, 'Grant root', 'auth/user/grant')
  await expectConfirmation(root, 'Revoke role', 'auth/user/revoke')
  await page.getByLabel('New password').fill('other')
  await check('Change', 'auth/user/changepw', 'Change password')
  await check('Delete user', 'auth/user/delete')

  await button(page, 'Edit role a').click()
  const writes = writesOf(page)
  await page.getByLabel('Key', { exact: true }).fill('shop/')
  await slips['a repeated Enter'](button(page, 'Add'))
  await button(page, 'Remove shop/…').waitFor()
  await page.locator('input:invalid').press('Enter')
  expect(writes).toEqual(['auth/role/grant'])
  await page.getByLabel('Match type').selectOption('all keys')
  await check('Add', 'auth/role/grant', 'Grant all keys')
  await check('Remove all keys', 'auth/role/revoke', 'Remove permission')
  await check('Delete role', 'auth/role/delete')

  await page.getByRole('link', { name: 'Leases' }).click()
  await check('Revoke', 'lease/revoke', 'Revoke lease')
  await page.getByRole('link', { name: 'Users' }).click()
  await check('Enable authentication', 'auth/enable')
})

describe.each(Object.entries(slips))('%s', (_, slip) => {
  test('saves, deletes, undoes, rolls back and imports once', async () => {
    await using served = await serveKeys({ 'app/a': 'one' })
    await using visitor = await visit(browser, `${served.url}/#/keys/app/a`)
    const { page } = visitor
    const writes = writesOf(page)
    const once = async (name: string, outcome: Locator) => {
      await button(page, name).and(page.locator(':not([aria-disabled=true])')).waitFor()
      await slip(button(page, name))
      await outcome.waitFor()
      expect([name, writes.splice(0).length]).toEqual([name, 1])
    }
    const version = (number: number) => page.getByText(`modified at revision ${number}`)
    await page.getByRole('textbox', { name: 'Value of' }).fill('two')
    // Another client writes just before the save, which turns Save into Overwrite.
    const overtake = async (route) => {
      await served.member.store.put({ key: bytes('app/a'), value: bytes('theirs') })
      await route.continue()
    }
    await page.route('**/kv/txn', overtake, { times: 1 })
    await slip(button(page, 'Save'))
    await button(page, 'Overwrite').waitFor()
    await page.keyboard.press('Enter')
    writes.length = 0
    await once('Overwrite', version(4))
    await once('Delete', page.getByText('This key does not exist.'))
    await once('Undo', version(6))
    await page.getByRole('link', { name: 'History' }).click()
    await page.getByRole('button', { name: 'Created · revision 2' }).click()
    await button(page, 'Roll back to this value…').click()
    await once('Roll back 1 key', version(7))
    // A repeated Enter can open the dialog again.
    await page.reload()

    await button(page, 'Roll back…').click()
    await page.getByLabel('Folder or prefix').clear()
    await page.getByLabel('Time or revision').fill('3')
    await page.getByText('enter a folder, or select All keys').waitFor()
    await page.getByRole('checkbox', { name: 'All keys' }).check()
    await once('Roll back 1 key', version(8))
    // A repeated Enter can open the dialog again.
    await page.reload()
    await button(page, 'Import…').click()
    const file = { name: 'a.json', mimeType: 'text/plain', buffer: bytes('{"a":"new"}') }
    await page.getByLabel('File (').setInputFiles(file)
    await once('Apply 1 change', version(9))
  })
})

test('a change of type needs a confirmation', async () => {
  await using served = await serveKeys({ port: '80' })
  await using visitor = await visit(browser, `${served.url}/#/keys/port`)
  await visitor.page.getByRole('textbox', { name: 'Value of' }).fill('"80"')
  await expectConfirmation(button(visitor.page, 'Save'), 'Save anyway', 'kv/txn')
})

test('deleting a folder deletes only what was previewed, and can be undone', async () => {
  await using served = await serveKeys({ 'shop/a': '', 'shop/db/b': 'dear', 'shop-secrets/c': '' })
  const { store } = served.member
  const keys = async () =>
    (await store.range({ key: bytes('s'), rangeEnd: bytes('t') })).kvs.map(({ key }) => `${key}`)
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('searchbox').fill('shop')
  expect(await button(page, 'Delete folder…').count()).toBe(0)
  await page.getByRole('searchbox').fill('shop/')
  await button(page, 'Delete folder…').click()
  await page.getByRole('option', { name: 'delete shop/db/b dear' }).waitFor()
  await store.put({ key: bytes('shop/late') })
  await button(page, 'Delete 2 keys').click()
  await page.getByText('the folder changed after the preview').waitFor()
  await expectConfirmation(button(page, 'Delete folder…'), 'Delete 3 keys', 'kv/txn')
  expect(await keys()).toEqual(['shop-secrets/c'])
  await button(page, 'Undo').click()
  await expect.poll(keys).toHaveLength(4)
})

test('the tree reveals a key beyond the first pages of its folder', async () => {
  const names = Array.from({ length: 1500 }, (_, at) => [`/a/b/${1000 + at}/key`, ''])
  await using served = await serveKeys(Object.fromEntries(names))
  await using visitor = await visit(browser, `${served.url}/#/keys//a/b/2400/key`)
  const row = visitor.page.getByRole('treeitem', { selected: true })
  expect([await row.innerText(), await row.getAttribute('aria-level')]).toEqual(['key', '5'])
})
