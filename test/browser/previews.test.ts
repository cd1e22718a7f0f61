import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { bytes } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

const violation = /would not match the schema of "live\/": "live\/port" must be <= 100/
let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

function limitPort({ member }: ServedMember) {
  const json = JSON.stringify({ properties: { port: { maximum: 100 } } })
  const setSchema = { files: [{ name: 's', json }] }
  return member.store.rules.change({ prefix: bytes('live/'), setSchema })
}

async function open(page: Page, name: string): Promise<Locator> {
  await page.keyboard.press('Escape')
  await page.getByRole('dialog').waitFor({ state: 'detached' })
  await page.getByRole('button', { name }).first().click()
  await page.getByRole('dialog').waitFor()
  return page.getByRole('dialog')
}

function chooseFile(dialog: Locator, text: string) {
  const file = { name: 'a.json', mimeType: 'text/plain', buffer: Buffer.from(text) }
  return dialog.getByLabel('File (').setInputFiles(file)
}

test('every preview shows a schema violation, and writes nothing', async () => {
  await using served = await serveKeys({ 'test/port': '500', 'live/port': '900' })
  const { store } = served.member
  const { header } = await store.put({ key: bytes('live/port'), value: bytes('80') })
  await limitPort(served)
  await using visitor = await visit(browser, `${served.url}/#/keys/test/`)
  const { page } = visitor
  const dialog = page.getByRole('dialog')
  const expectViolation = async () => {
    await dialog.getByRole('alert').getByText(violation).waitFor()
    await dialog.getByRole('option', { name: 'live/port' }).waitFor()
    expect(await dialog.locator('button.main').getAttribute('aria-disabled')).toBe('true')
  }
  await (await open(page, 'Rename…')).getByLabel('New name').fill('live')
  await expectViolation()
  await (await open(page, 'Copy…')).getByLabel('To folder').fill('live')
  await expectViolation()
  await dialog.getByLabel('To folder').fill('other')
  await dialog.getByText('1 to add').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await chooseFile(await open(page, 'Import…'), '{"port": 101}')
  await dialog.getByLabel('Folder or prefix').fill('live/')
  await expectViolation()
  await (await open(page, 'Roll back…')).getByLabel('Folder or prefix').fill('live/')
  await dialog.getByLabel('Time or revision').fill(String(header.revision - 1))
  await expectViolation()
  await page.goto(`${served.url}/#/changes`)
  await open(page, 'Undo this change…')
  await expectViolation()
  expect(store.header().revision).toBe(header.revision)
})

test('a schema that is set after the preview is named, until the import is edited', async () => {
  await using served = await serveKeys({ 'test/port': '500' })
  await using visitor = await visit(browser, `${served.url}/#/keys/test/`)
  const { page } = visitor
  const dialog = await open(page, 'Copy…')
  const applyUnderSchema = async (preview: () => Promise<void>, failure: string) => {
    await Promise.all([page.waitForResponse('**/keys/check'), preview()])
    await limitPort(served)
    await dialog.locator('button.main').click()
    expect(await dialog.getByText(failure).textContent()).toMatch(violation)
    await served.member.store.rules.change({ prefix: bytes('live/'), removeSchema: true })
  }
  await applyUnderSchema(() => dialog.getByLabel('To folder').fill('live'), 'Copy failed')
  await (await open(page, 'Import…')).getByLabel('Folder or prefix').fill('live/')
  await applyUnderSchema(() => chooseFile(dialog, '{"port": 101}'), 'Import stopped')
  await chooseFile(dialog, '{"port": 1, "host": "a"}')
  await dialog.getByText('2 to add').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
})

test('a copy works without Keys.Check, and blames the limits only for its size', async () => {
  await using served = await serveKeys({ 'test/port': '500' }, '--max-request-bytes=4096')
  await using visitor = await visit(browser, `${served.url}/#/keys/test/`)
  const { page } = visitor
  // As a member on 0.11.0 responds.
  await page.route('**/keys/check', (route) =>
    route.fulfill({ status: 404, json: { code: 5, message: 'Not Found' } }),
  )
  const dialog = await open(page, 'Copy…')
  await dialog.getByLabel('To folder').fill('live')
  const copy = dialog.locator('button.main')
  await dialog.getByLabel('Reason').fill('é'.repeat(600))
  await copy.click()
  await dialog.getByText('Copy failed: the reason is longer than 1024 bytes').waitFor()
  await dialog.getByLabel('Reason').fill('')
  // Over the limit of a request, of a message, and of a JSON body.
  for (const size of [5000, 600_000, 1_200_000]) {
    const postData = JSON.stringify({
      success: [{ request_put: { key: btoa('a'), value: btoa('x'.repeat(size)) } }],
    })
    const url = `${served.url}/v3/kv/txn`
    const isWrite = (body: string | null) => /request_put|"changes"/.test(body ?? '')
    await page.route(/kv\/txn|keys\/import$/, (route) =>
      isWrite(route.request().postData()) ? route.continue({ url, postData }) : route.fallback(),
    )
    await dialog.getByLabel('To folder').fill(`live${size}`)
    await dialog.getByRole('option', { name: `live${size}/port` }).waitFor()
    await copy.click()
    await dialog.getByText("Copy failed: the changes exceed the server's limits").waitFor()
  }
  await page.unroute(/kv\/txn|keys\/import$/)
  await copy.click()
  await dialog.waitFor({ state: 'detached' })
  const { count } = await served.member.store.range({ key: bytes('live1200000/port') })
  expect(count).toBe(1)
})

test('every folder field names a pasted space, and reaches a folder that has one', async () => {
  await using served = await serveKeys({ 'app/port': '80', ' odd/port': '1', 'voilà/port': '1' })
  await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
  const { page } = visitor
  const dialog = page.getByRole('dialog')
  const space = dialog.getByText('the prefix "production/ " ends with whitespace')
  const tryBoth = async (label: string, success: string) => {
    await dialog.getByLabel(label).fill('production/ ')
    await space.waitFor()
    if (label !== 'With folder')
      expect(await dialog.locator('button.main').getAttribute('aria-disabled')).toBe('true')
    await dialog.getByLabel(label).fill(' odd/')
    await dialog.getByText(success).waitFor()
    expect(await dialog.getByText('whitespace').count()).toBe(0)
  }
  await open(page, 'Copy…')
  await tryBoth('To folder', '1 to change')
  // The last byte of this letter is a no-break space in Latin-1.
  await dialog.getByLabel('To folder').fill('déjà')
  await dialog.getByText('1 to add').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await open(page, 'Rename…')
  await tryBoth('New name', 'would overwrite')
  await open(page, 'Compare')
  await tryBoth('With folder', '1 different')
  await chooseFile(await open(page, 'Import…'), '{"port": 2}')
  await tryBoth('Folder or prefix', '1 to change')

  await (await open(page, 'Export…')).getByLabel('Folder or prefix').fill('production/ ')
  await dialog.getByRole('button', { name: 'Download' }).click()
  await space.waitFor()
  await dialog.getByLabel('Folder or prefix').fill(' odd/')
  await space.waitFor({ state: 'detached' })
  await dialog.getByRole('button', { name: 'Download' }).click()
  await page.getByText('Exported 1 key.').waitFor()

  const { header } = await served.member.store.deleteRange({ key: bytes(' odd/port') })
  await open(page, 'Roll back…')
  await dialog.getByLabel('Time or revision').fill(String(header.revision - 1))
  await tryBoth('Folder or prefix', '1 to add')
})

test('the folder app in Changes lists app/ and the key app, but not app-old/', async () => {
  await using served = await serveKeys({ app: '1', 'app/port': '80', 'app-old/port': '81' })
  await using visitor = await visit(browser, `${served.url}/#/changes?folder=app`)
  const keys = visitor.page.locator('.changes li .mono')
  await expect.poll(() => keys.allTextContents()).toEqual(['app/port', 'app'])
})
