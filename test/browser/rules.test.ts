import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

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
  await expect.poll(cells).toEqual(['<b>/', '–', '–', '2,000', ...data])
  await quotas.getByRole('link', { name: 'data/' }).click()
  await expect.poll(cells).toEqual(data)
  await visitor.page.goto(`${served.url}/#/top/other/`)
  await quotas.waitFor({ state: 'detached' })
})
