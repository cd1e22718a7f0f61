import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ServedMember } from '../support/served-member.js'
import { launchBrowser, serveKeys, visit } from './browser.js'

const markup = '<img src=x onerror=alert(1)><b>bold'

let browser: Browser
let served: ServedMember

beforeAll(async () => {
  browser = await launchBrowser()
  served = await serveKeys({ 'app/port': '80', 'app/same': 'x', 'app/old': 'y', apple: 'kept' })
})

afterAll(async () => {
  await browser?.close()
  await served?.[Symbol.asyncDispose]()
})

/** Keys and values are Latin-1, so that they can hold any byte. */
function put(key: string, value: string) {
  const [keyBytes, valueBytes] = [key, value].map((text) => Buffer.from(text, 'latin1'))
  return served.member.store.put({ key: keyBytes, value: valueBytes })
}

async function stored(folder: string) {
  const range = { key: Buffer.from(`${folder}/`), rangeEnd: Buffer.from(`${folder}0`) }
  const { kvs } = await served.member.store.range(range)
  return Object.fromEntries(
    kvs.map(({ key, value }) => [
      key.toString('latin1', folder.length + 1),
      value.toString('latin1'),
    ]),
  )
}

async function openImport(page: Page, folder: string) {
  await page.getByRole('button', { name: 'Import…' }).press('Enter')
  const dialog = page.getByRole('dialog', { name: 'Import keys' })
  await dialog.getByLabel('Folder or prefix').fill(folder)
  const choose = (name: string, content: string | Buffer) =>
    dialog
      .getByLabel('File (')
      .setInputFiles({ name, mimeType: 'text/plain', buffer: Buffer.from(content) })
  return { dialog, choose }
}

test.each(['json', 'yaml'])('a folder survives a %s export in read-only mode', async (format) => {
  await put('data/in/\xff\x00', '\x00\xfe\r\n')
  await put('data/out', 'another folder')
  for (let at = 0; at < 40; at++) await put(`data/in/${at}`, at === 0 ? '' : markup)
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Editing' }).click()
  await page.getByRole('button', { name: 'Import…' }).waitFor({ state: 'detached' })
  await page.getByRole('treeitem', { name: 'data/' }).click()
  await page.getByRole('treeitem', { name: 'in/' }).click()
  await page.getByRole('button', { name: 'Export…' }).click()
  await page.getByLabel('Format').selectOption(format)
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByLabel('Folder or prefix').press('Enter'),
  ])
  await page.getByText('Exported 41 keys.').waitFor()
  expect(download.suggestedFilename()).toBe(`data-in.${format}`)
  const file = await readFile(await download.path())
  const command = ['export', 'data/in/', '--format', format, '--endpoints', served.url]
  const { stdout } = await promisify(execFile)(process.execPath, ['dist/main.js', ...command])
  expect(String(file)).toBe(stdout)

  await page.getByRole('button', { name: 'Read-only' }).click()
  const { dialog, choose } = await openImport(page, `${format}/`)
  await choose(download.suggestedFilename(), file)
  await dialog.getByLabel('Reason').fill(`copy as ${format}`)
  await dialog.getByRole('button', { name: 'Apply 41 changes' }).click()
  await page.getByText('Imported 41 changes.').waitFor()
  expect(await stored(format)).toEqual(await stored('data/in'))
  await page.getByRole('link', { name: 'Changes' }).click()
  await page.getByText(`copy as ${format}`).waitFor()
})

test('a rollout state key is neither exported nor pruned', async () => {
  const record = '.rollout/0123456789abcdef/record'
  await put('fleet/color', 'red')
  await put(`fleet/${record}`, 'kept')
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Export…' }).click()
  await page.getByLabel('Folder or prefix').fill('fleet/')
  await page.getByLabel('Folder or prefix').press('Enter')
  await page.getByText('Exported 1 key.').waitFor()
  const { dialog, choose } = await openImport(page, 'fleet/')
  await choose('fleet.json', '{"color":"blue"}')
  await dialog.getByLabel('Prune').check()
  await dialog.getByText('1 rollout state key skipped').waitFor()
  await dialog.getByRole('button', { name: 'Apply 1 change' }).click()
  await page.getByText('Imported 1 change.').waitFor()
  expect(await stored('fleet')).toEqual({ color: 'blue', [record]: 'kept' })
})

test('an import names a bad line, previews, detects conflicts and prunes', async () => {
  const options = { viewport: { width: 360, height: 700 } }
  await using visitor = await visit(browser, `${served.url}/#/keys`, options)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'app/')
  await choose('bad.json', '{\n  "port": 1,\n  oops\n}')
  await dialog.getByRole('alert').getByText('bad.json: line 3, column 3:').waitFor()
  expect(await dialog.getByRole('button', { name: 'Apply' }).isDisabled()).toBe(true)

  const windowsFile = `\ufeffport=8080\r\nsame=x\r\nnote="${markup}"\r\n`
  await choose('.env', Buffer.from(windowsFile, 'utf16le'))
  await dialog.getByText('1 to add · 1 to change · 0 to delete · 1 unchanged').waitFor()
  await dialog.getByLabel('Prune').check()
  await dialog.getByText('1 to delete').waitFor()
  expect(await dialog.getByRole('option').allTextContents()).toEqual([
    `addapp/note${markup}`,
    'deleteapp/oldy',
    'changeapp/port80 → 8080',
  ])
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await dialog.getByRole('listbox').press('End')
  await dialog.getByRole('textbox', { name: 'Diff of app/port' }).getByText('8080').waitFor()
  expect(await dialog.evaluate((box) => box.scrollWidth - box.clientWidth)).toBe(0)

  await put('app/old', 'edited')
  await dialog.getByRole('button', { name: 'Apply 3 changes' }).click()
  await dialog.getByText('app/old changed after the preview. Applied 0 of 3 changes.').waitFor()
  expect(await stored('app')).toEqual({ port: '80', same: 'x', old: 'edited' })
  await dialog.getByRole('button', { name: 'Apply 3 changes' }).click()
  await page.getByText('Imported 3 changes.').waitFor()
  expect(await stored('app')).toEqual({ port: '8080', same: 'x', note: markup })
  await page.getByRole('treeitem', { name: 'apple' }).waitFor()
})

test('a large import renders only visible rows, is atomic if it can be, and otherwise resumes', async () => {
  const wanted = Object.fromEntries(
    Array.from({ length: 10_000 }, (_, at) => [`key${String(at).padStart(4, '0')}`, `v${at}`]),
  )
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'big/')
  await choose('big.json', JSON.stringify(wanted))
  await dialog.getByText('10,000 to add').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await dialog.getByRole('listbox').press('End')
  await dialog.getByRole('option', { name: 'big/key9999', selected: true }).waitFor()
  expect(await dialog.getByRole('option').count()).toBeLessThan(50)

  // Low limits make a small import take several transactions.
  const json = { max_operations: '128', max_bytes: '1000000' }
  await page.route('**/keys/import-limits', (route) => route.fulfill({ json }), { times: 1 })
  const fewer = Object.fromEntries(Object.entries(wanted).slice(0, 300))
  await choose('fewer.json', JSON.stringify(fewer))
  await dialog.getByRole('alert').getByText('takes 3 transactions').waitFor()
  await put('big/key0200', 'edited')
  await dialog.getByRole('button', { name: 'Apply 300 changes' }).click()
  await dialog.getByText('Applied 128 of 300 changes.').waitFor()
  await dialog.getByRole('button', { name: 'Apply 172 changes' }).click()
  await page.getByText('Imported 172 changes.').waitFor()
  expect(await stored('big')).toEqual(fewer)

  const again = await openImport(page, 'big/')
  await again.choose('big.json', JSON.stringify(wanted))
  const imported = page.waitForResponse('**/keys/import')
  await again.dialog.getByRole('button', { name: 'Apply 9,700 changes' }).click()
  await imported
  await page.getByText('Imported 9,700 changes.').waitFor()
  expect(await stored('big')).toEqual(wanted)
})

test('an import in parts that changes a stored key needs consent', async () => {
  await put('parts/key0', 'old')
  const wanted = Object.fromEntries(Array.from({ length: 130 }, (_, at) => [`key${at}`, 'new']))
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const json = { max_operations: '128', max_bytes: '1000000' }
  await page.route('**/keys/import-limits', (route) => route.fulfill({ json }))
  const { dialog, choose } = await openImport(page, 'parts/')
  await choose('parts.json', JSON.stringify(wanted))
  const apply = dialog.getByRole('button', { name: 'Apply 130 changes' })
  expect(await apply.getAttribute('aria-disabled')).toBe('true')
  await dialog.getByLabel('Apply in parts').check()
  await apply.click()
  await page.getByText('Imported 130 changes.').waitFor()
  expect(await stored('parts')).toEqual(wanted)
})

test('an import asks for an ambiguous format and for a YAML document', async () => {
  const options = { viewport: { width: 360, height: 700 } }
  await using visitor = await visit(browser, `${served.url}/#/keys`, options)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'formats/')
  await choose('app.toml', '[db]\nport = 1\nhost = "x"\nuser = "y"')
  await dialog.getByText('3 to add').waitFor()
  await choose('application.yml', 'a: 1\n---\na: 2\nb: 3')
  await dialog.getByRole('alert').getByText('2 YAML documents').waitFor()
  await dialog.getByLabel('YAML document').pressSequentially('2')
  await dialog.getByText('2 to add').waitFor()
  await choose('app.conf', '! note\ntitle="Shop" #4')
  await dialog.getByRole('alert').getByText('choose the format').waitFor()
  await dialog.getByLabel('Format').selectOption('properties')
  await dialog.getByRole('button', { name: 'Apply 1 change' }).click()
  await page.getByText('Imported 1 change.').waitFor()
  expect(await stored('formats')).toEqual({ title: '"Shop" #4' })
})

test('pruning skips a leased key, also one that is leased after the preview', async () => {
  const { store } = served.member
  const { id: lease } = await store.leaseGrant({ ttl: 600 })
  const hold = (key: string) => store.put({ key: Buffer.from(key), lease })
  await hold('jobs/lock/1')
  await put('jobs/late', '')
  await put('jobs/old', '')
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'jobs/')
  await choose('jobs.yaml', 'port: 1')
  await dialog.getByLabel('Prune').check()
  await dialog.getByText('2 to delete · 0 unchanged · 1 leased key skipped').waitFor()
  await hold('jobs/late')
  await dialog.getByRole('button', { name: 'Apply 3 changes' }).click()
  await dialog.getByText('1 to delete · 0 unchanged · 2 leased keys skipped').waitFor()
  await dialog.getByRole('button', { name: 'Apply 2 changes' }).click()
  await page.getByText('Imported 2 changes.').waitFor()
  expect(await stored('jobs')).toEqual({ late: '', 'lock/1': '', port: '1' })
})

test('an import warns of what a service would misread, and keeps types', async () => {
  await put('shop/version', '"1.10"')
  await put('shop/db', 'old')
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'shop/')
  await choose('shop.yaml', 'version: "1.10"\ndb: { port: 1 }')
  await dialog.getByText(/"shop\/db": .* select Prune/).waitFor()
  await dialog.getByLabel('Prune').check()
  await dialog.getByText('1 to delete · 1 unchanged').waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)
  await dialog.getByRole('button', { name: 'Apply 2 changes' }).click()
  await page.getByText('Imported 2 changes.').waitFor()
  expect(await stored('shop')).toEqual({ version: '"1.10"', 'db/port': '1' })
})

test('a name without its slash is a folder, whose keys are mostly pruned only with Force', async () => {
  for (const name of 'abcdef') await put(`most/${name}`, '')
  await put('most-secrets/key', '')
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'most')
  await choose('most.yaml', 'port: 1')
  await dialog.getByLabel('Prune').check()
  await dialog.getByText(/would delete 6 of the 6 keys .* select Force/).waitFor()
  await dialog.getByLabel('Force').check()
  await dialog.getByRole('button', { name: 'Apply 7 changes' }).click()
  await page.getByText('Imported 7 changes.').waitFor()
  expect([await stored('most'), await stored('most-secrets')]).toEqual([{ port: '1' }, { key: '' }])
  for (const name of ['most', 'most/port']) {
    await page.getByRole('button', { name: 'Export…' }).click()
    await page.getByLabel('Folder or prefix').fill(name)
    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByLabel('Folder or prefix').press('Enter'),
    ])
    const { entries } = JSON.parse(await readFile(await download.path(), 'utf8'))
    expect(entries).toEqual([{ key: 'most/port', value: '1' }])
  }
})

test('a schema types a .env file, and keeps its folder from being renamed', async () => {
  const json = JSON.stringify({ properties: { ZIP: { type: 'string' } } })
  const setSchema = { files: [{ name: 's.json', json }] }
  await served.member.store.rules.change({ prefix: Buffer.from('typed/'), setSchema })
  await put('typed/a', '1')
  await using visitor = await visit(browser, `${served.url}/#/keys/typed/`)
  const { page } = visitor
  const { dialog, choose } = await openImport(page, 'typed/')
  await choose('a.env', 'ZIP=10115\n')
  await dialog.getByRole('button', { name: 'Apply 1 change' }).click()
  await expect.poll(() => stored('typed')).toEqual({ ZIP: '"10115"', a: '1' })
  await page.reload()
  await page.getByRole('button', { name: 'Rename…' }).click()
  await page.getByLabel('New name').fill('other')
  await page.getByText(/Cannot rename: the schema of "typed\/" would stay behind/).waitFor()
})
