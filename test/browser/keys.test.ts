import type { Browser, Locator, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServedMember } from '../support/served-member.js'
import { waitFor } from '../support/wait-for.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

const markup = '<img src=x onerror=alert(1)><b>bold'

let browser: Browser
let served: ServedMember

beforeAll(async () => {
  browser = await launchBrowser()
  served = await serveKeys({
    'config/web/port': '8080',
    'config/web/host': 'web.example',
    json: '{"name": "text", "size": 42}',
    yaml: 'name: text\n# remark\n',
    readme: 'all about it',
    [`markup/${markup}`]: markup,
  })
})

afterAll(async () => {
  await browser?.close()
  await served?.[Symbol.asyncDispose]()
})

async function stored(key: string): Promise<string | undefined> {
  const { kvs } = await served.member.store.range({ key: Buffer.from(key) })
  return kvs[0] && String(kvs[0].value)
}

/** Locates a key's value editor. */
function valueBox(page: Page, key: string) {
  return page.getByRole('textbox', { name: `Value of ${key}` })
}

/** Waits for a status message. */
async function hear(page: Page, text: string): Promise<void> {
  await page.getByRole('status').getByText(text).waitFor()
}

/** Returns the RGB components, from 0 to 255. */
async function colourOf(shown: Locator, property = 'color'): Promise<number[]> {
  const colour: string = await shown.evaluate(
    (element, name) => element.ownerDocument.defaultView.getComputedStyle(element)[name],
    property,
  )
  return (colour.match(/\d+/g) ?? []).map(Number)
}

describe('colours', () => {
  test.each([
    ['json', ['"name"', '"text"', '42']],
    ['yaml', ['name', 'text', '# remark']],
  ])('highlights each %s token type differently', async (key, words) => {
    await using visitor = await visit(browser, `${served.url}/#/keys/${key}`)
    const value = valueBox(visitor.page, key)
    const parts = [value, ...words.map((word) => value.getByText(word, { exact: true }))]
    const colours = () => Promise.all(parts.map(async (part) => String(await colourOf(part))))
    // The editor applies highlighting asynchronously.
    await expect
      .poll(async () => new Set(await colours()).size, { timeout: 20_000 })
      .toBe(parts.length)
  })

  test('follows the system dark mode', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys/readme`)
    const { page } = visitor
    const shades = async () => {
      const ground = await colourOf(page.locator('html'), 'backgroundColor')
      const text = await colourOf(valueBox(page, 'readme'))
      return [ground, text].map((colour) => (Math.max(...colour) < 128 ? 'dark' : 'light'))
    }
    expect(await shades()).toEqual(['light', 'dark'])
    await page.emulateMedia({ colorScheme: 'dark' })
    expect(await shades()).toEqual(['dark', 'light'])
  })
})

describe('keys', () => {
  test('edits and saves a value selected in the tree', async () => {
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await page.getByRole('link', { name: 'Keys' }).click()
    await page.getByRole('treeitem', { name: 'config/ 2' }).click()
    await page.getByRole('treeitem', { name: 'web/ 2' }).click()
    await page.getByRole('treeitem', { name: 'port' }).click()
    await valueBox(page, 'config/web/port').fill('9090')
    await page.getByRole('button', { name: 'Save' }).click()
    await hear(page, 'Saved.')
    expect(await stored('config/web/port')).toBe('9090')
  })

  test('renders markup in keys and values as text', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await page.getByRole('treeitem', { name: 'markup/ 1' }).click()
    await page.getByRole('treeitem', { name: markup }).click()
    await page.getByRole('heading', { name: `markup/${markup}` }).waitFor()
    const value = valueBox(page, `markup/${markup}`)
    expect(await value.innerText()).toContain(markup)
    expect(await page.locator('img, b').count()).toBe(0)
  })

  test('shows a conflict when two users edit one key', async () => {
    const url = `${served.url}/#/keys/shared`
    await served.member.store.put({ key: Buffer.from('shared'), value: Buffer.from('old') })
    await using ann = await visit(browser, url)
    await using bob = await visit(browser, url)
    await valueBox(ann.page, 'shared').fill('of Ann')
    await valueBox(bob.page, 'shared').fill('of Bob')
    await ann.page.getByRole('button', { name: 'Save' }).click()
    await hear(ann.page, 'Saved.')
    await bob.page
      .getByRole('alert')
      .getByText('This key was modified while you were editing.')
      .waitFor()
    const difference = bob.page.getByRole('textbox', { name: 'Diff between' })
    expect(await difference.innerText()).toMatch(/of Ann\s+of Bob/)
    expect(await stored('shared')).toBe('of Ann')
    await bob.page.getByRole('button', { name: 'Overwrite' }).click()
    await hear(bob.page, 'Saved.')
    expect(await stored('shared')).toBe('of Bob')
  })

  test('rejects a save that races with another write', async () => {
    const put = (value: string) =>
      served.member.store.put({ key: Buffer.from('raced'), value: Buffer.from(value) })
    await put('old')
    await using visitor = await visit(browser, `${served.url}/#/keys/raced`)
    const { page } = visitor
    await page.route('**/kv/txn', async (save) => {
      await put('theirs')
      await save.continue()
    })
    await valueBox(page, 'raced').fill('mine')
    const responded = page.waitForResponse('**/kv/txn')
    await page.getByRole('button', { name: 'Save' }).click()
    await responded
    expect(await stored('raced')).toBe('theirs')
    const difference = page.getByRole('textbox', { name: 'Diff between' })
    expect(await difference.innerText()).toMatch(/theirs\s+mine/)
    await page.getByRole('button', { name: 'Discard my changes' }).click()
    expect(await valueBox(page, 'raced').innerText()).toBe('theirs')
  })

  test('filters the tree and list by prefix', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await page.getByRole('searchbox').pressSequentially('config/web/h')
    for (const name of ['Tree', 'List']) {
      await page.getByRole('button', { name }).click()
      await page.getByRole('treeitem', { name: 'host' }).waitFor()
      expect(await page.getByRole('treeitem').count()).toBe(1)
    }
    await page.getByRole('searchbox').fill('web/h')
    await page.getByText('No keys match this prefix.').waitFor()
  })

  test('creates and deletes a key, then undoes the deletion', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await page.getByRole('button', { name: 'New key' }).click()
    await page.getByRole('textbox', { name: 'Key name' }).fill('größe/neu')
    await page.getByRole('button', { name: 'Continue' }).click()
    await valueBox(page, 'größe/neu').fill('{"a": [1]}')
    await page.getByRole('button', { name: 'Create' }).click()
    await hear(page, 'Saved.')
    await page.getByRole('treeitem', { name: 'größe/ 1' }).waitFor()
    await page.getByRole('button', { name: 'Delete' }).click()
    await hear(page, 'Deleted größe/neu.')
    // Focus must stay nearby after the button is removed.
    await page.locator('main :focus').waitFor()
    expect(await stored('größe/neu')).toBeUndefined()
    await page.getByRole('button', { name: 'Undo' }).click()
    await page.getByText('version 1').waitFor()
    expect(await stored('größe/neu')).toBe('{"a": [1]}')
  })

  test('searches keys and values', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await page.getByRole('button', { name: 'Search' }).click()
    await page.getByRole('searchbox').fill('web.example')
    await page.getByRole('treeitem', { name: 'config/web/host' }).waitFor()
    expect(await page.getByRole('treeitem').count()).toBe(1)
    await page.getByRole('searchbox').fill('nowhere to be found')
    await page.getByText('No keys or values match').waitFor()
  })

  test('shows search progress and can stop the search', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    const parts: Route[] = []
    await page.route('**/keys/search', (part) => void parts.push(part))
    await page.getByRole('button', { name: 'Search' }).click()
    await page.getByRole('searchbox').fill('web.example')
    await hear(page, 'Searching…')
    await waitFor('the request for the first part', () => parts.length > 0)
    await page.getByRole('button', { name: 'Stop' }).click()
    await hear(page, '0 found so far (search incomplete).')
    await page.unroute('**/keys/search')
    await page.getByRole('button', { name: 'Resume' }).click()
    await hear(page, '1 found.')
    expect(parts).toHaveLength(1)
  })

  test('supports keyboard navigation', async () => {
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await page.getByRole('treeitem', { name: 'config/ 2' }).waitFor()
    await page.getByRole('searchbox').focus()
    for (const key of ['Tab', 'ArrowRight', 'ArrowDown', 'Enter', 'ArrowDown', 'Enter']) {
      await page.keyboard.press(key)
      if (key === 'ArrowRight') await page.getByRole('treeitem', { name: 'web/ 2' }).waitFor()
      const isOpened =
        key === 'Enter' && (await page.getByRole('treeitem', { name: 'host' }).count()) === 0
      if (isOpened) await page.getByRole('treeitem', { name: 'host' }).waitFor()
    }
    expect(await valueBox(page, 'config/web/host').innerText()).toBe('web.example')
  })
})

test('any key in a large list is reachable and reports its position', async () => {
  await using many = await serveKeys({})
  const key = (index: number) => `many/${String(index).padStart(5, '0')}`
  const put = (_: unknown, index: number) => many.member.store.put({ key: Buffer.from(key(index)) })
  await Promise.all(Array.from({ length: 20_000 }, put))
  await using visitor = await visit(browser, `${many.url}/#/keys`)
  const { page } = visitor
  const calls: string[] = []
  page.on('request', (request) => void calls.push(request.url()))
  await page.getByRole('button', { name: 'List' }).click()
  await page.getByRole('treeitem', { name: key(0) }).waitFor()
  await page.getByRole('tree').focus()
  await page.keyboard.press('End')
  const last = page.getByRole('treeitem', { name: key(19_999) })
  await last.waitFor()
  expect(await last.getAttribute('aria-posinset')).toBe('20000')
  expect(await last.getAttribute('aria-setsize')).toBe('20000')
  await page.evaluate(`document.querySelector('[role=tree]').scrollTop = 10_000 * 32`)
  await page.getByRole('treeitem', { name: key(10_000) }).waitFor()
  expect(calls.filter((url) => url.includes('keys/page')).length).toBeLessThan(12)
})

describe('history', () => {
  test('rolls back to an earlier value', async () => {
    for (const value of ['first', 'second', 'third']) {
      await served.member.store.put({ key: Buffer.from('past'), value: Buffer.from(value) })
    }
    await using visitor = await visit(browser, `${served.url}/#/keys/past`)
    const { page } = visitor
    await page.getByRole('link', { name: 'History' }).click()
    await page.getByRole('button', { name: 'Created' }).click()
    await page.getByRole('textbox', { name: 'Diff of' }).getByText('first').waitFor()
    await page.getByRole('button', { name: 'Roll back to this value' }).click()
    await page.getByRole('button', { name: 'Roll back 1 key' }).click()
    await hear(page, 'Rolled back.')
    expect(await stored('past')).toBe('first')
  })

  test('shows a diff against the previous version', async () => {
    for (const line of ['one', 'two', 'three']) {
      await served.member.store.put({
        key: Buffer.from('lines'),
        value: Buffer.from(`kept\n${line}`),
      })
    }
    await using visitor = await visit(browser, `${served.url}/#/history/lines`)
    const { page } = visitor
    const marked = (role: 'deletion' | 'insertion') => page.getByRole(role).allTextContents()
    await page.getByRole('insertion').waitFor()
    expect([await marked('deletion'), await marked('insertion')]).toEqual([['two'], ['three']])
    await page.getByRole('button', { name: 'Modified' }).last().click()
    await page.getByRole('deletion').getByText('one').waitFor()
    expect(await marked('insertion')).toEqual(['two'])
  })

  test('rolls back a deletion from the recent changes', async () => {
    await served.member.store.put({ key: Buffer.from('lost'), value: Buffer.from('dear') })
    await served.member.store.deleteRange({ key: Buffer.from('lost') })
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await page.getByRole('link', { name: 'Changes' }).click()
    await page.getByRole('button', { name: 'Deleted keys' }).click()
    await page.getByRole('link', { name: 'Deleted lost' }).click()
    await page.getByRole('button', { name: 'Re-create key' }).click()
    await page.getByRole('button', { name: 'Roll back 1 key' }).click()
    await hear(page, 'Rolled back.')
    expect(await stored('lost')).toBe('dear')
  })

  test('truncates a large deletion and shows a notice', async () => {
    const { store } = served.member
    const keys = Array.from({ length: 1100 }, (_, at) => Buffer.from(`gone/${at}`))
    await Promise.all(keys.map((key) => store.put({ key })))
    await store.deleteRange({ key: Buffer.from('gone/'), rangeEnd: Buffer.from('gone0') })
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await page.getByRole('link', { name: 'Changes' }).click()
    await page.getByText('changed more keys than are listed here').waitFor()
    expect(await page.locator('.changes li').count()).toBe(1000)
  })
})
