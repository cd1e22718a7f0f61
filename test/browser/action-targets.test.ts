import type { Browser, Locator, Page, Route } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bytes, putOp } from '../support/requests.js'
import type { ServedMember } from '../support/served-member.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(async () => {
  await browser?.close()
})

const write = ({ member }: ServedMember, ...entries: readonly (readonly [string, string])[]) =>
  member.store.txn({ success: entries.map(([key, value]) => putOp(key, value)) })

async function contents({ member }: ServedMember): Promise<string> {
  const { kvs } = await member.store.range({ key: bytes('a'), rangeEnd: bytes('z') })
  return kvs.map(({ key, value }) => `${key}=${value}`).join(' ')
}

const button = (within: Page | Locator, name: string) =>
  within.getByRole('button', { name, exact: true })

const listed = (page: Page, revision: number) =>
  page.getByRole('group', { name: `Revision ${revision}`, exact: true })

describe('Changes', () => {
  test('links a key to the change that was clicked, however old it is', async () => {
    await using served = await serveKeys({ port: '80' })
    for (let count = 0; count < 150; count++) await write(served, ['port', `v${count}`])
    await using visitor = await visit(browser, `${served.url}/#/changes`)
    const { page } = visitor
    for (const [link, revision] of [
      ['#/changes', 150],
      ['#/changes/3', 3],
    ] as const) {
      await page.goto(`${served.url}/${link}`)
      await listed(page, revision).getByRole('link').click()
      await page.getByRole('textbox', { name: `Diff of port at revision ${revision}` }).waitFor()
      await button(page, 'Undo this change…').click()
      await button(
        page.getByRole('dialog', { name: `Undo revision ${revision}` }),
        'Cancel',
      ).click()
    }
    await page.goto(`${served.url}/#/history/port?revision=1`)
    await page.getByText('The linked revision did not change this key').waitFor()
    expect(await button(page, 'Undo this change…').count()).toBe(0)
  })

  test('rolls back the folder of all keys of a revision, including unlisted ones', async () => {
    await using served = await serveKeys({}, '--max-txn-ops=2000')
    const many = Array.from({ length: 1200 }, (_, at) => [`a/b/${at}`, ''] as const)
    await write(served, ...many, ['a/c/last', 'good'])
    await write(served, ['a/c/last', 'bad'])
    await using visitor = await visit(browser, `${served.url}/#/changes/2`)
    const { page } = visitor
    await page.getByText('Roll back to this point…').click()
    await page.getByText('a/ back to revision 2: 0 to add · 1 to change').waitFor()
  })

  test('opens the rollback that was clicked last, even if an earlier one responds later', async () => {
    await using served = await serveKeys({ 'a/1': 'old', 'b/1': 'old' })
    await write(served, ['a/1', 'new'], ['b/1', 'new'])
    await using visitor = await visit(browser, `${served.url}/#/changes`)
    const { page } = visitor
    await listed(page, 2).waitFor()
    const held = Promise.withResolvers<Route>()
    await page.route('**/v3/metastore/history/list', held.resolve, { times: 1 })
    await button(listed(page, 2), 'Roll back to this point…').click()
    const route = await held.promise
    await button(listed(page, 3), 'Roll back to this point…').click()
    await page.getByText('b/ back to revision 3').waitFor()
    const finished = page.waitForEvent('requestfinished', (each) => each === route.request())
    await route.continue()
    await finished
    await button(page, 'Roll back 1 key').click()
    await expect.poll(() => contents(served)).toBe('a/1=new b/1=old')
  })

  test('keeps its filters for Back, and clears them for its link', async () => {
    await using served = await serveKeys({ 'a&b/1': '', 'c/1': '' })
    await served.member.store.deleteRange({ key: bytes('a'), rangeEnd: bytes('z') })
    await using visitor = await visit(browser, `${served.url}/#/changes`)
    const { page } = visitor
    const rows = () => page.locator('.changes li').allTextContents()
    await button(page, 'Deleted keys').click()
    await page.getByLabel('Show leased keys').check()
    await page.getByLabel('Folder').fill('a&b/')
    await page.getByLabel('Since').fill('2')
    await page.getByRole('link', { name: 'Deleted a&b/1' }).click()
    await page.getByRole('list', { name: 'Key history' }).waitFor()
    expect(await page.getByLabel('Since').inputValue()).toBe('')
    await page.goBack()
    await expect.poll(rows).toEqual(['Deleteda&b/1'])
    expect(await page.getByLabel('Since').inputValue()).toBe('2')
    expect(await page.getByLabel('Show leased keys').isChecked()).toBe(true)
    await page.getByRole('link', { name: 'Changes' }).click()
    await expect.poll(rows).toHaveLength(4)
  })

  test('includes a change in Since, Until and a rollback by its displayed time', async () => {
    await using served = await serveKeys({ 'app/port': '80' })
    await using visitor = await visit(browser, `${served.url}/#/changes`)
    const { page } = visitor
    const time = await listed(page, 2).locator('time').innerText()
    await page.getByLabel('Until').fill('1d')
    await page.getByText('No changes match.').waitFor()
    await page.getByLabel('Since').fill(time)
    await page.getByLabel('Until').fill(time)
    await button(listed(page, 2), 'Roll back to this point…').click()
    await page.getByLabel('Time or revision').fill(time)
    await page.getByText('app/ back to revision 2: nothing to roll back.').waitFor()
  })
})

describe("the editor's undo does not remove a colleague's change", () => {
  test.each(['in an unedited value', 'after a discarded conflict'])('%s', async (when) => {
    await using served = await serveKeys({ motd: 'old' })
    await using visitor = await visitWithClock(browser, `${served.url}/#/keys/motd`)
    const { page } = visitor
    const editor = page.getByRole('textbox', { name: 'of motd' })
    const hasDraft = when.includes('conflict')
    await editor.press(hasDraft ? 'x' : 'End')
    await write(served, ['motd', 'theirs'])
    await passTimeUntil(page.getByText('modified at revision 3'))
    if (hasDraft) await button(page, 'Discard my changes').click()
    for (const key of ['y', 'Control+z', 'Control+z', 'End', '!', 'Control+s'])
      await editor.press(key)
    await page.getByText('Saved.').waitFor()
    expect(await contents(served)).toBe('motd=theirs!')
  })
})

test("adding a permission keeps the role's other access to those keys", async () => {
  await using served = await serveKeys({})
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  await button(page, 'New role').click()
  await page.getByLabel('Name').fill('team')
  await button(page, 'Create').click()
  const field = page.getByLabel('Key', { exact: true })
  for (const [access, prefix] of [
    ['read', 'a/'],
    ['write', 'a/'],
    ['read', 'a/'],
    ['write', 'b/'],
  ]) {
    await page.getByLabel('Permission type').selectOption({ label: access })
    await field.fill(prefix)
    await field.press('Enter')
    await expect.poll(() => field.inputValue()).toBe('')
  }
  const permissions = page.getByRole('list', { name: 'Permissions' }).locator('div')
  await expect.poll(() => permissions.allTextContents()).toEqual(['read/write a/…', 'write b/…'])
})

test('rolling back to a value writes only over the value that was previewed', async () => {
  await using served = await serveKeys({ port: '80' })
  await write(served, ['port', '81'])
  await using visitor = await visit(browser, `${served.url}/#/history/port`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Created' }).click()
  await page.getByRole('button', { name: 'Roll back to this value' }).click()
  await page.getByRole('option', { name: 'change port 81 → 80' }).waitFor()
  await write(served, ['port', '82'])
  await button(page, 'Roll back 1 key').click()
  await page.getByRole('option', { name: 'change port 82 → 80' }).waitFor()
  expect(await contents(served)).toBe('port=82')
  await button(page, 'Roll back 1 key').click()
  await page.getByText('Rolled back.').waitFor()
  expect(await contents(served)).toBe('port=80')
})

describe("a toast's Undo keeps later writes", () => {
  test('to a deleted folder', async () => {
    await using served = await serveKeys({ 'app/a': 'old', 'app/b': 'old' })
    await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
    const { page } = visitor
    await button(page, 'Delete folder…').click()
    await button(page, 'Delete 2 keys').click()
    await page.getByText('Deleted app/.').waitFor()
    await write(served, ['app/b', 'new'], ['app/c', 'new'])
    await button(page, 'Undo').click()
    await page.getByText('Restored 1 key. Kept the newer value of 1 key.').waitFor()
    expect(await contents(served)).toBe('app/a=old app/b=new app/c=new')
  })

  test('to a folder that somebody else has deleted is not offered', async () => {
    await using served = await serveKeys({ 'app/a': 'old', 'b/x': 'old' })
    await using visitor = await visit(browser, `${served.url}/#/keys/app/`)
    const { page } = visitor
    await button(page, 'Delete folder…').click()
    await button(page, 'Delete 1 key').waitFor()
    for (const key of ['app/a', 'b/x']) await served.member.store.deleteRange({ key: bytes(key) })
    await button(page, 'Delete 1 key').click()
    await page.getByText('its keys were already deleted').waitFor()
    expect(await button(page, 'Undo').count()).toBe(0)
  })

  test('to a folder that was rolled back', async () => {
    await using served = await serveKeys({ 'app/a': 'first' })
    await write(served, ['app/a', 'second'])
    await using visitor = await visit(browser, `${served.url}/#/changes/2`)
    const { page } = visitor
    await button(page, 'Roll back to this point…').click()
    await button(page, 'Roll back 1 key').click()
    await button(page, 'Undo').waitFor()
    await write(served, ['app/b', 'new'])
    await button(page, 'Undo').click()
    await page.getByText('Rollback undone.').waitFor()
    expect(await contents(served)).toBe('app/a=second app/b=new')
  })
})

describe('a diff', () => {
  test('shows a change of only whitespace or line ends', async () => {
    await using served = await serveKeys({ config: '{"a":1}\n' })
    await write(served, ['config', '{"a": 1}\r\n'])
    await using visitor = await visit(browser, `${served.url}/#/history/config`)
    const { page } = visitor
    await page.getByRole('insertion').getByText('{"a":·1}\\r\\n').waitFor()
    await button(page, 'Undo this change…').click()
    await page.getByRole('option', { name: '{"a":·1}\\r\\n → {"a":1}\\n' }).click()
    await page.getByRole('dialog').getByText('Only whitespace or line ends differ.').waitFor()
  })

  test('keeps the part of a long name that differs', async () => {
    await using served = await serveKeys({})
    const long = 'services/production/'.repeat(12)
    await write(served, [`${long}alpha/${long}`, '1'], [`${long}omega/${long}`, '2'])
    await using visitor = await visit(browser, `${served.url}/#/changes`)
    const { page } = visitor
    await button(page, 'Undo this change…').click()
    const row = page.getByRole('option').last()
    const part = await row.getByText(/^omega\//).boundingBox()
    const values = await row.locator('.row-values').boundingBox()
    expect(part?.width).toBeGreaterThan(60)
    expect(Number(part?.x) + 60).toBeLessThan(Number(values?.x))
  })
})

test('a save in progress says so, and cannot be discarded', async () => {
  await using served = await serveKeys({ port: '80' })
  await using visitor = await visit(browser, `${served.url}/#/keys/port`)
  const { page } = visitor
  await page.getByRole('textbox', { name: 'Value of port' }).fill('81')
  await button(page, 'Discard').waitFor()
  const held = Promise.withResolvers<Route>()
  await page.route('**/v3/kv/txn', held.resolve, { times: 1 })
  await button(page, 'Save').click()
  await page.getByText('Saving…').waitFor()
  expect(await button(page, 'Discard').count()).toBe(0)
  await (await held.promise).continue()
  await page.getByText('Saved.').waitFor()
})
