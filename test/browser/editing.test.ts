import type { Browser, Locator, Page, Route } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { turnOnAuth } from '../support/users.js'
import { answerDialog, launchBrowser, serveKeys, type Visitor, visit } from './browser.js'

let browser: Browser
let served: ServedMember
let visitor: Visitor
let page: Page
let key = ''
let keys = 0

beforeAll(async () => {
  browser = await launchBrowser()
  served = await serveKeys({ other: 'value' })
  visitor = await visit(browser, served.url, { permissions: ['clipboard-read', 'clipboard-write'] })
  page = visitor.page
})

afterEach(() => expect(visitor.complaints).toEqual([]))

afterAll(async () => {
  await browser?.close()
  await served?.[Symbol.asyncDispose]()
})

const editor = () => page.getByRole('textbox', { name: `Value of ${key}` })
const button = (name: string) => page.getByRole('button', { name, exact: true })
const link = (name: string) => page.getByRole('link', { name, exact: true })
const type = (text: string) => page.keyboard.type(text)
const put = (value: string, lease = 0n) =>
  served.member.store.put({ key: bytes(key), value: Buffer.from(value), lease })
const stored = async () => (await served.member.store.range({ key: bytes(key) })).kvs[0]
const grant = async () => (await served.member.store.leaseGrant({ ttl: 600 })).id

async function press(...names: string[]) {
  for (const name of names) await page.keyboard.press(name)
}

async function paste(text: string) {
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`)
  await press('Control+v')
}

/** Opens a new key with the cursor at the end of its value. */
async function open(value: string, lease = 0n) {
  key = `key-${keys++}`
  await put(value, lease)
  await page.goto(`${served.url}/#/keys/${key}`)
  await editor().press('Control+End')
}

async function expectSaved(value: string, title = 'Save') {
  await button(title).click()
  await page.getByText(/^(Discard( my changes)?|Saving…)$/).waitFor({ state: 'detached' })
  expect(String((await stored())?.value)).toBe(value)
}

/** Types, pastes, undoes and moves the cursor in a field, and leaves it empty. */
async function exercise(field: Locator) {
  await field.press('Control+a')
  await type('fx')
  await press('ArrowLeft', 'o', 'End')
  await paste(' größe')
  expect(await field.inputValue()).toBe('fox größe')
  await press('Control+z')
  expect(await field.inputValue()).toBe('fox')
  await press('Control+a', 'Backspace')
}

async function exerciseAll(place: Locator) {
  const fields = place.locator('input:visible:not([type=checkbox], [type=radio], [type=file])')
  await fields.first().waitFor()
  for (const field of await fields.all()) await exercise(field)
}

async function inDialog(name: string | RegExp) {
  const dialog = page.getByRole('dialog')
  await page.getByRole('button', { name }).first().press('Enter')
  await exerciseAll(dialog)
  await press('Escape')
  await dialog.waitFor({ state: 'hidden' })
}

/** Makes the page poll now. */
const poll = () => page.evaluate(`document.dispatchEvent(new Event('visibilitychange'))`)

describe('typing', () => {
  test('stores exactly what was typed and pasted', async () => {
    await open('{}')
    const text = '{\n  "a": ["it\'s (",\n1],\n    "größe": {\n   }\n}'
    await press('Control+a')
    await type(text)
    await paste('\n\n')
    await paste('undone')
    await press('Control+z')
    await expectSaved(`${text}\n\n`)
  })

  test('keeps what is typed during a slow save', async () => {
    await open('a')
    await type('b')
    const typeMeanwhile = async (route: Route) => {
      const response = await route.fetch()
      await editor().press('c')
      await route.fulfill({ response })
    }
    await page.route('**/kv/txn', typeMeanwhile, { times: 1 })
    await button('Save').click()
    await page.getByText('version 2').waitFor()
    await type('d')
    await expectSaved('abcd')
  })

  test('shows a new value although the store changes during every read', async () => {
    await open('old')
    const writeMeanwhile = async (route: Route) => {
      const response = await route.fetch()
      await served.member.store.put({ key: bytes('other'), value: bytes('value') })
      await poll()
      await route.fulfill({ response })
    }
    await page.route('**/kv/range', writeMeanwhile)
    await put('new')
    await poll()
    await expect.poll(() => editor().textContent()).toBe('new')
    await page.unrouteAll({ behavior: 'wait' })
  })

  test('continues through a conflict', async () => {
    await open('a')
    await type('b')
    const lease = await grant()
    await put('theirs', lease)
    await poll()
    await button('Overwrite').waitFor()
    await type('c')
    await expectSaved('abc', 'Overwrite')
    expect((await stored())?.lease).toBe(lease)
  })

  test('works in every field for keys and changes', async () => {
    await open('a')
    await exerciseAll(page.locator('main'))
    for (const name of ['New key', 'Import…', 'Export…']) await inDialog(name)
    await link('Changes').press('Enter')
    await page.getByLabel('Since').waitFor()
    await exerciseAll(page.locator('main'))
    await inDialog(/to this point/)
  })
})

describe('saving', () => {
  test.each([
    ['a\rb\r', 'a\rb\r\r1'],
    ['\ufeffa\r\nb\nc\rd\r\ne', '\ufeffa\r\nb\nc\rd\r\ne\r\n1'],
    ['\0\x1b[0m\t\x7f\x85\u2028\xa0 ', '\0\x1b[0m\t\x7f\x85\u2028\xa0 \n1'],
  ])('keeps the rest of %j', async (before, after) => {
    await open(before)
    expect(await button('Save').count()).toBe(0)
    await press('Control+a', 'Delete')
    await button('Save').waitFor()
    await press('Control+z')
    await button('Save').waitFor({ state: 'detached' })
    await press('Control+Home', 'x', 'Backspace', 'Control+End')
    await type('\n1')
    await expectSaved(after)
  })

  test('formats only the whitespace inside JSON', async () => {
    await open('\ufeff{"2":1.0,"1":"\\u003c"}\r\n')
    await button('Format').click()
    await expectSaved('\ufeff{\r\n  "2": 1.0,\r\n  "1": "\\u003c"\r\n}\r\n')
  })

  test.each([
    ['\ufeff{"a": 1}', ',', /invalid JSON.*line 1, column 9/s],
    ['a: 1', '\nb: [', /invalid YAML.*line 2/s],
    ['- a: 1\r\n  b: 2', '\n  a: 3', /line 3, column 3: duplicate key/],
    ['a: &x {}\nb: *x', 'y', /line 2, column 4: an alias has no anchor/],
  ])('asks before breaking %j', async (before, typed, error) => {
    await open(before)
    await type(typed)
    await button('Save').click()
    expect(await page.getByRole('dialog').innerText()).toMatch(error)
    await press('Enter')
    await button('Save').click()
    await button('Save anyway').waitFor()
    expect(String((await stored())?.value)).toBe(before)
    const end = before.includes('\r') ? '\r\n' : '\n'
    await expectSaved(before + typed.replace('\n', end), 'Save anyway')
  })
})

describe('a leased key', () => {
  test('keeps its lease when it is saved or its deletion is undone', async () => {
    const lease = await grant()
    await open('a', lease)
    await type('b')
    await expectSaved('ab')
    await button('Delete').click()
    await button('Undo').click()
    await button('Delete').click()
    await link('History').click()
    const recreate = async () => {
      await button('Re-create key…').click()
      await button('Roll back 1 key').click()
    }
    await recreate()
    await button('Delete').waitFor()
    expect((await stored())?.lease).toBe(lease)
    await button('Delete').click()
    await button('Undo').waitFor()
    await served.member.store.leaseRevoke({ id: lease })
    await button('Undo').click()
    await page.getByText('Undo failed: the lease expired').waitFor()
    await recreate()
    await page.getByText(/(?<!Undo) failed: the lease expired/).waitFor()
    expect(await stored()).toBeUndefined()
  })

  test('becomes permanent only after a confirmation', async () => {
    const lease = await grant()
    await open('a', lease)
    await type('b')
    await served.member.store.leaseRevoke({ id: lease })
    await poll()
    await button('Overwrite').click()
    await button('Save as a permanent key').waitFor()
    expect(await stored()).toBeUndefined()
    await expectSaved('ab', 'Save as a permanent key')
  })
})

describe('an unsaved draft', () => {
  test('survives other keys and views, and a reload asks first', async () => {
    await open('a')
    await type('b')
    for (const leave of [
      () => page.getByRole('treeitem', { name: 'other' }).click(),
      () => link('Topics').click(),
      () => link('History').click(),
    ]) {
      await leave()
      await editor().waitFor({ state: 'hidden' })
      await button('1 draft').waitFor()
      await page.goBack()
      await editor().getByText('ab').waitFor()
    }
    await link('Topics').click()
    await answerDialog(page, 'dismiss', () => page.evaluate('location.reload()'))
    await button('1 draft').click()
    await page.getByRole('dialog').getByRole('link', { name: key }).click()
    await expectSaved('ab')
    expect(await button('1 draft').count()).toBe(0)
  })

  test('goes with its deleted key, and returns with Undo', async () => {
    await open('a')
    await type('b')
    await button('Delete').click()
    await page.getByText(`Deleted ${key} and your draft.`).waitFor()
    await page.getByText('This key does not exist.').waitFor()
    expect(await page.getByRole('alert').count()).toBe(0)
    await button('Undo').click()
    await editor().getByText('ab').waitFor()
    expect(await page.getByRole('alert').count()).toBe(0)
    await expectSaved('ab')
  })
})

// This test comes last, because it turns on authentication.
test('logging in and managing users work by keyboard, and logging out guards a draft', async () => {
  await turnOnAuth(served.member.store)
  await poll()
  await exerciseAll(page.locator('.log-in'))
  await page.getByLabel('User').focus()
  await type('root')
  await press('Tab')
  await type('secret\n')
  await button('Log out').waitFor()
  await link('Users').press('Enter')
  for (const name of ['New user', 'New role', 'Edit user ann', 'Edit role a']) await inDialog(name)
  await page.goto(`${served.url}/#/keys/other`)
  const value = page.getByRole('textbox', { name: 'Value of other' })
  await value.press('x')
  await answerDialog(page, 'dismiss', () => button('Log out').click())
  expect(await value.innerText()).toBe('xvalue')
  await answerDialog(page, 'accept', () => button('Log out').click())
  await button('Log in').waitFor()
})
