import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { configFormats } from '../../src/transfer/index.js'
import type { ServedMember } from '../support/served-member.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(() => browser?.close())

function put({ member }: ServedMember, key: string, value: string, lease = 0n) {
  return member.store.put({ key: Buffer.from(key), value: Buffer.from(value), lease })
}

async function storedKeys({ member }: ServedMember): Promise<string[]> {
  const { kvs } = await member.store.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  return kvs.map(({ key }) => String(key))
}

async function download(page: Page) {
  const [file] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('button', { name: 'Download' }).click(),
  ])
  return { name: file.suggestedFilename(), text: await readFile(await file.path(), 'utf8') }
}

async function openImport(page: Page, name: string, content: string) {
  await page.getByRole('button', { name: 'Import…' }).click()
  const dialog = page.getByRole('dialog', { name: 'Import keys' })
  const file = { name, mimeType: 'text/plain', buffer: Buffer.from(content) }
  await dialog.getByLabel('File (').setInputFiles(file)
  return dialog
}

test("Export writes the command's configuration files, with its warnings and errors", async () => {
  await using served = await serveKeys({ 'shop/db/port': '5432', 'shop/version': '"1.10"' })
  await using visitor = await visit(browser, `${served.url}/#/keys/shop/`)
  const { page } = visitor
  const dialog = page.getByRole('dialog', { name: 'Export keys' })
  const open = async (format: string) => {
    await page.getByRole('button', { name: 'Export…' }).click()
    await dialog.getByLabel('Format').selectOption(format)
  }
  const files = []
  for (const format of configFormats) {
    await open(format)
    files.push(await download(page))
    await dialog.waitFor({ state: 'detached' })
  }
  expect(files.map(({ name }) => name)).toEqual(
    ['env', 'properties', 'json', 'yaml', 'toml'].map((extension) => `shop.${extension}`),
  )
  const command = ['export', 'shop/', '--format', 'toml', '--endpoints', served.url]
  const { stdout } = await promisify(execFile)(process.execPath, ['dist/main.js', ...command])
  expect(files.at(-1)?.text).toBe(stdout)

  await put(served, 'shop/uid', '1')
  await open('env')
  await download(page)
  await dialog.getByText(/"shop\/uid": bash does not allow/).waitFor()
  await put(served, 'shop/db-port', '1')
  await dialog.getByRole('button', { name: 'Download' }).click()
  await dialog.getByText(/cannot export as env: .* collide as DB_PORT/).waitFor()
  await dialog.getByLabel('Format').selectOption('properties')
  expect((await download(page)).text).toContain('version=1.10')
  await page.getByText('Exported 4 keys.').waitFor()
})

test('Import starts in the open folder, and warns if that would move an export', async () => {
  await using served = await serveKeys({ 'app/port': '80' })
  await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
  const { page } = visitor
  const exportOf = (prefix: string) =>
    JSON.stringify({
      metastoreExport: 1,
      prefix,
      revision: 1,
      entries: [{ key: `${prefix}host`, value: 'a' }],
      complete: true,
    })
  const dialog = await openImport(page, 'app.json', exportOf('app/'))
  await dialog.getByText('app/: 1 to add').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await dialog.getByRole('button', { name: 'Cancel' }).click()

  await openImport(page, 'web.json', exportOf('web/'))
  await dialog.getByText('the keys move from web/ to app/').waitFor()
  await dialog.getByLabel('Folder or prefix').clear()
  await dialog.getByRole('button', { name: 'Apply 1 change' }).click()
  await page.getByText('Imported 1 change.').waitFor()
  expect(await storedKeys(served)).toEqual(['app/port', 'web/host'])
})

test.each([1, 200])(
  "a restricted user's pruning import of %i keys stops for a new setting, but not for a new lock",
  async (count) => {
    await using served = await serveKeys({ 'app/old': '', other: '' })
    const { id: lease } = await served.member.store.leaseGrant({ ttl: 600 })
    await turnOnAuth(served.member.store)
    await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
    const { page } = visitor
    await page.getByLabel('User').fill('ann')
    await page.getByLabel('Password').fill('hers')
    await page.getByRole('button', { name: 'Log in' }).click()
    const keys = Array.from({ length: count }, (_, at) => `key${at}`)
    const dialog = await openImport(page, 'app.env', keys.map((key) => `${key}=1`).join('\n'))
    await dialog.getByLabel('Prune').check()
    await dialog.getByText('1 to delete').waitFor()
    await put(served, 'app/theirs', '')
    await dialog.getByRole('button', { name: 'Apply' }).click()
    await dialog.getByText('a key changed after the preview. Applied 0 of').waitFor()
    await dialog.getByText('2 to delete').waitFor()
    await put(served, 'app/lock', '', lease)
    await dialog.getByRole('button', { name: 'Apply' }).click()
    await page.getByText(`Imported ${count + 2} changes.`).waitFor()
    const wanted = [...keys.map((key) => `app/${key}`), 'app/lock', 'other']
    expect(await storedKeys(served)).toEqual(wanted.sort())
  },
)
