import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import { turnOnAuth } from '../support/users.js'
import { answerDialog, launchBrowser, logIn, post, serveKeys, visit } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

test('the editor shows a schema violation beside the value, and keeps the draft', async () => {
  await using served = await serveKeys({ 'shop/discount': '5' })
  const { store } = served.member
  const json = JSON.stringify({ properties: { discount: { maximum: 50 } } })
  await store.rules.change({ prefix: bytes('shop/'), setSchema: { files: [{ name: 's', json }] } })
  const stored = async () => `${(await store.range({ key: bytes('shop/discount') })).kvs[0]?.value}`
  await using visitor = await visit(browser, `${served.url}/#/keys/shop/discount`)
  const { page } = visitor
  const editor = page.getByRole('textbox', { name: 'Value of shop/discount' })
  const alert = page.locator('.value').getByRole('alert')
  const click = (name: string) => page.getByRole('button', { name, exact: true }).click()
  const saveInvalid = async () => {
    await editor.press('Control+End')
    await page.keyboard.type('00')
    await click('Save')
    expect(await alert.textContent()).toMatch(/^Not saved: .*"shop\/discount" must be <= 50$/)
    expect([await editor.textContent(), await stored()]).toEqual(['500', '5'])
  }

  await saveInvalid()
  await click('Discard')
  await alert.waitFor({ state: 'detached' })

  await saveInvalid()
  await editor.press('Control+End')
  await editor.press('Backspace')
  await click('Save')
  await expect.poll(stored).toBe('50')
  expect(await alert.count()).toBe(0)
})

describe('keys that depend on each other', () => {
  const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
  const editor = (page: Page, name: string) => page.getByRole('textbox', { name: `of web/${name}` })

  async function serveWeb() {
    const served = await serveKeys({ 'web/tls': 'false', 'web/port': '80' }, '--bcrypt-cost=4')
    const json = `{
      "if": { "properties": { "tls": { "const": true } } },
      "then": { "properties": { "port": { "const": 443 } } },
      "dependentRequired": { "cert": ["chain"], "chain": ["cert"] }
    }`
    const setSchema = { files: [{ name: 'web.json', json }] }
    await served.member.store.rules.change({ prefix: bytes('web/'), setSchema })
    return served
  }

  /** Returns the keys of `web/` as `name=value@revision`. */
  async function stored(url: string): Promise<string[]> {
    const { kvs } = await post(url, 'kv/range', { key: btoa('web/'), range_end: btoa('web0') })
    return kvs.map(
      ({ key, value = '', mod_revision }: Record<string, string>) =>
        `${atob(key ?? '').slice(4)}=${atob(value)}@${mod_revision}`,
    )
  }

  async function edit(page: Page, name: string, value: string) {
    await page.evaluate(`location.hash = '#/keys/web%2F${name}'`)
    await editor(page, name).fill(value)
  }

  test('are saved in one revision with the reason, and undone as one', async () => {
    await using served = await serveWeb()
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await edit(page, 'tls', 'true')
    await page.getByLabel('Reason for').fill('go secure')
    await button(page, 'Save').click()
    await page.getByText(/"web\/port" must be 443 when "web\/tls" is true/).waitFor()
    await page.getByText('Schema', { exact: true }).click()
    await page.getByText('"const": 443').waitFor()
    await page.getByRole('treeitem', { name: 'port' }).click()
    await editor(page, 'port').fill('443')
    await button(page, 'Save all 2…').click()
    await page.getByRole('option', { name: 'false → true' }).waitFor()
    await button(page, 'Save 2 keys').click()
    await page.getByText('Saved 2 keys in revision 4.').waitFor()
    await page.locator('.facts').getByText('go secure').waitFor()
    expect(await stored(served.url)).toEqual(['port=443@4', 'tls=true@4'])
    expect(await page.getByRole('button', { name: /draft|Save/ }).count()).toBe(0)
    await button(page, 'Undo').click()
    await page.getByText('Save undone.').waitFor()
    expect(await stored(served.url)).toEqual(['port=80@5', 'tls=false@5'])
  })

  test('are created together, and a rejection keeps every draft', async () => {
    await using served = await serveWeb()
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await edit(page, 'chain', '')
    await button(page, 'Create').click()
    await page.getByText('Not saved:').waitFor()
    await edit(page, 'cert', 'a.pem')
    await edit(page, 'tls', 'true')
    await button(page, '3 drafts').click()
    await page.getByText(/Cannot save: .*must be 443/).waitFor()
    await page.getByText('Schema', { exact: true }).click()
    await page.getByText('"const": 443').waitFor()
    await button(page, 'Discard the draft of web/tls').click()
    await button(page, 'Save 2 keys').click()
    await page.getByText('Saved 2 keys').waitFor()
    expect(await stored(served.url)).toEqual([
      'cert=a.pem@4',
      'chain=@4',
      'port=80@3',
      'tls=false@2',
    ])
  })

  test('are not saved over a concurrent change to either, unless the user confirms', async () => {
    await using served = await serveWeb()
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await edit(page, 'tls', 'true')
    await edit(page, 'port', '443')
    await button(page, '2 drafts').click()
    await page.getByRole('option', { name: 'false → true' }).waitFor()
    await served.member.store.put({ key: bytes('web/tls'), value: bytes('0') })
    await button(page, 'Save 2 keys').click()
    await page.getByText('a key changed after the preview, so nothing was written').waitFor()
    await page.getByText('Conflict: web/tls has changed').waitFor()
    expect(await button(page, 'Save 2 keys').getAttribute('aria-disabled')).toBe('true')
    expect(await stored(served.url)).toEqual(['port=80@3', 'tls=0@4'])
    await page.getByLabel('Overwrite the later changes').check()
    await button(page, 'Save 2 keys').click()
    await page.getByText('Saved 2 keys').waitFor()
    expect(await stored(served.url)).toEqual(['port=443@5', 'tls=true@5'])
  })

  test('stay masked as drafts when the user returns to them', async () => {
    await using served = await serveWeb()
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await edit(page, 'password', 'hush')
    await edit(page, 'port', '81')
    await page.goBack()
    await page.getByText('This is your unsaved draft.').waitFor()
    await button(page, '2 drafts').click()
    await page.getByRole('option', { name: 'web/password' }).click()
    await page.getByRole('dialog').getByText('Secrets are masked.').waitFor()
    expect(await page.content()).not.toContain('hush')
    await button(page, 'Cancel').click()
    await button(page, 'Reveal').click()
    await editor(page, 'password').press('Control+End')
    await page.keyboard.type('2')
    await button(page, 'Create').click()
    await expect.poll(() => stored(served.url)).toContain('password=hush2@4')
  })

  test('are checked without the drafts that keep a lease', async () => {
    await using served = await serveWeb()
    const { store } = served.member
    await store.leaseGrant({ id: 0x1234567890abcdefn, ttl: 600 })
    const name = 'cert/1234567890abcdef'
    await store.put({ key: bytes(`web/${name}`), value: bytes('a'), lease: 0x1234567890abcdefn })
    await using visitor = await visit(browser, served.url)
    const { page } = visitor
    await edit(page, name, 'b')
    await edit(page, 'port', '81')
    const checked = page.waitForResponse('**/keys/check')
    await button(page, '2 drafts').click()
    expect((await checked).status()).toBe(200)
    await button(page, 'Save 2 keys').click()
    await page.getByText('Saved 2 keys').waitFor()
  })

  test('leave no draft or search for the next user', async () => {
    await using served = await serveWeb()
    await turnOnAuth(served.member.store)
    await using visitor = await visit(browser, `${served.url}/#/keys`)
    const { page } = visitor
    await logIn(page, 'root', 'secret')
    await page.getByRole('searchbox').fill('web/')
    await edit(page, 'tls', 'true')
    await edit(page, 'port', '443')
    await answerDialog(page, 'accept', () => button(page, 'Log out').click())
    await logIn(page, 'root', 'secret')
    await page.goBack()
    await editor(page, 'tls').getByText('false').waitFor()
    expect(await page.getByRole('searchbox').inputValue()).toBe('')
    expect(await page.getByRole('button', { name: /draft/ }).count()).toBe(0)
  })
})

test('the top page shows the quotas that overlap its prefix', async () => {
  await using served = await serveKeys({ 'data/k': 'x'.repeat(250), 'other/k': '1' })
  for (const [prefix, setQuota] of [
    ['data/', { bytes: 1024, writesPerSecond: 0 }],
    ['<b>/', { bytes: 0, writesPerSecond: 2000 }],
  ] as const) {
    await served.member.store.rules.change({ prefix: bytes(prefix), setQuota })
  }
  await using visitor = await visit(browser, `${served.url}/#/top`)
  const quotas = visitor.page.getByRole('region', { name: 'Quotas' })
  const cells = () => quotas.getByRole('cell').allTextContents()
  const data = ['data/', '512 B of 1 KiB', '50%', '–']
  await expect.poll(cells).toEqual(['<b>/', '–', '–', '2,000 per second', ...data])
  await quotas.getByRole('columnheader', { name: 'Write limit' }).waitFor()
  await quotas.getByText('its value and 256 bytes').waitFor()
  await quotas.getByRole('link', { name: 'data/' }).click()
  await expect.poll(cells).toEqual(data)
  await visitor.page.goto(`${served.url}/#/top/other/`)
  await quotas.waitFor({ state: 'detached' })
})
