import type { Browser, Locator, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServedMember } from '../support/served-member.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

const reason = '<img src=x onerror=alert(1)><b>Größe 100% %41 + 変更 🙂'

let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(async () => {
  await browser?.close()
})

function put({ member }: ServedMember, key: string, value: string, lease = 0n) {
  return member.store.put({ key: Buffer.from(key), value: Buffer.from(value), lease })
}

async function stored({ member }: ServedMember): Promise<Record<string, string>> {
  const { kvs } = await member.store.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
  return Object.fromEntries(kvs.map(({ key, value }) => [String(key), String(value)]))
}

function revision(page: Page, number: number): Locator {
  return page.getByRole('group', { name: `Revision ${number}`, exact: true })
}

async function logIn(page: Page, user: string, password: string): Promise<void> {
  await page.getByLabel('User').fill(user)
  await page.getByLabel('Password').fill(password)
  await page.getByRole('button', { name: 'Log in' }).click()
}

test('rolls back a folder after a second preview, skips leased keys, and undoes it', async () => {
  await using served = await serveKeys({ 'app/port': '80', 'app/gone': 'dear' })
  const { store } = served.member
  await put(served, 'app/port', '81')
  await store.deleteRange({ key: Buffer.from('app/gone') })
  await put(served, 'apple', 'outside')
  await store.leaseGrant({ id: 7n, ttl: 600 })
  await put(served, 'app/session', 'alive', 7n)
  await using visitor = await visit(browser, `${served.url}/#/changes`)
  const { page } = visitor
  await revision(page, 3).getByRole('button', { name: 'Roll back to this point' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByText('app/ back to revision 3: 1 to add · 1 to change · 0 to delete').waitFor()
  expect(await dialog.locator('.skipped').innerText()).toMatch(
    /^1 leased key .* skipped\s+app\/session$/,
  )
  await dialog.getByRole('option', { name: 'change app/port' }).click()
  await dialog.getByRole('deletion').getByText('81').waitFor()

  await put(served, 'app/late', 'unseen')
  const broken = await stored(served)
  await dialog.getByLabel('Reason').fill(reason)
  await dialog.getByRole('button', { name: 'Roll back 2 keys' }).click()
  await dialog.getByRole('alert').getByText('Rollback failed').waitFor()
  await dialog.getByRole('option', { name: 'delete app/late' }).waitFor()
  expect(await stored(served)).toEqual(broken)

  await dialog.getByRole('button', { name: 'Roll back 2 keys and delete 1' }).click()
  await page
    .getByText('Rolled back 3 keys to revision 3. Skipped 1 leased or consumer offset key.')
    .waitFor()
  expect(await stored(served)).toEqual({
    'app/port': '80',
    'app/gone': 'dear',
    'app/session': 'alive',
    apple: 'outside',
  })
  await revision(page, 9).getByText('rollback').waitFor()
  expect(await revision(page, 9).locator('.reason').innerText()).toBe(reason)
  expect(await revision(page, 9).getByRole('link').count()).toBe(3)
  await page.getByRole('button', { name: 'Undo', exact: true }).click()
  await page.getByText('Rollback undone.').waitFor()
  expect(await stored(served)).toEqual(broken)
})

test('rolls back a key without its neighbor, and forces that while it is busy', async () => {
  await using served = await serveKeys({ 'app/db': 'host: a\r\nport: 1\n' })
  await put(served, 'app/db', 'broken')
  await put(served, 'app/db-replica', 'wanted')
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await page.getByRole('button', { name: 'Roll back…' }).click()
  const dialog = page.getByRole('dialog')
  await dialog.getByLabel('Folder or prefix').pressSequentially('app/db')
  await dialog.getByLabel('Time or revision').pressSequentially('1d')
  await dialog.getByRole('alert').getByText('the key did not exist then').waitFor()
  await dialog.getByRole('button', { name: 'Delete 1 key' }).waitFor()
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.type('2')
  await dialog.getByRole('option', { name: 'change app/db broken → host: a ↵ port: 1' }).waitFor()
  const button = dialog.getByRole('button', { name: 'Roll back 1 key', exact: true })
  await button.waitFor()
  expect(await dialog.getByRole('alert').count()).toBe(0)

  await put(served, 'app/db', 'busy 1')
  await button.click()
  await dialog.getByRole('alert').getByText('since the preview').waitFor()
  await dialog.getByLabel('Force').check()
  await button.waitFor()
  await put(served, 'app/db', 'busy 2')
  await button.click()
  await page.getByText('Rolled back 1 key to revision 2.').waitFor()
  const replica = { 'app/db-replica': 'wanted' }
  expect(await stored(served)).toEqual({ 'app/db': 'host: a\r\nport: 1\n', ...replica })
  await page.getByRole('button', { name: 'Undo', exact: true }).click()
  await page.getByText('Rollback undone.').waitFor()
  expect(await stored(served)).toEqual({ 'app/db': 'busy 2', ...replica })
})

test('shows reasons as text, filters by author and time, and shows addresses only to root', async () => {
  await using served = await serveKeys({ 'a/1': 'first', 'b/1': 'for others' })
  await put(served, 'a/1', 'second')
  await turnOnAuth(served.member.store)
  await using visitor = await visit(browser, `${served.url}/#/keys/a%2F1`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await page.getByRole('textbox', { name: 'Value of a/1' }).fill('third')
  await page.getByLabel('Reason').fill('é'.repeat(513))
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText('Save failed: the reason is longer than 1024 bytes').waitFor()
  await page.getByLabel('Reason').fill(reason)
  await page.getByRole('button', { name: 'Save' }).click()
  const facts = page.locator('.facts')
  await facts.getByText(reason, { exact: true }).waitFor()
  expect(await facts.innerText()).toMatch(/revision 5\s+[\d-]{10} [\d:]{8}\s+ann\s+<img/)
  expect(await page.getByLabel('Reason').inputValue()).toBe('')
  await page.getByLabel('Reason').fill('obsolete')
  await page.getByRole('button', { name: 'Delete' }).click()

  await page.getByRole('link', { name: 'History' }).click()
  await page.getByLabel('Author').fill('ann')
  const listed = page.getByRole('list', { name: 'Key history' }).getByRole('button')
  await expect.poll(() => listed.locator('.reason').allInnerTexts()).toEqual(['obsolete', reason])
  await expect.poll(() => listed.count()).toBe(2)
  await listed.last().click()
  // The diff is against the previous version, although the filter hides it.
  await page.getByRole('deletion').getByText('second').waitFor()
  expect(await page.locator('img, b').count()).toBe(0)

  await page.getByRole('link', { name: 'Changes' }).click()
  await revision(page, 5).getByText(reason).waitFor()
  expect(await page.locator('main').innerText()).not.toMatch(/127\.0\.0\.1|b\/1/)
  await page.getByLabel('Folder').fill('a/')
  await page.getByLabel('Since').fill('4')
  await expect.poll(() => page.locator('.changes li').count()).toBe(2)
  await page.getByLabel('Until').fill('1767225')
  await page.getByText('"until" is a future revision').waitFor()
  await page.getByLabel('Until').fill('1d')
  await page.getByText('No changes match.').waitFor()
  await page.getByLabel('Until').fill('soon')
  await page.getByText('invalid time "soon"').waitFor()

  await page.getByRole('button', { name: 'Log out' }).click()
  await logIn(page, 'root', 'secret')
  await revision(page, 5).getByText('127.0.0.1').waitFor()
})

test('marks unrecorded revisions, and offers no rollback in read-only mode', async () => {
  await using served = await serveKeys({ old: 'value' })
  await using visitor = await visit(browser, served.url)
  const { page } = visitor
  // What the server returns for a revision that an earlier release wrote.
  await page.route('**/history/list', async (route) => {
    const json = await (await route.fetch()).json()
    await route.fulfill({ json: { ...json, infos: [{ revision: '2' }] } })
  })
  await page.getByRole('link', { name: 'Changes' }).click()
  await revision(page, 2).getByText('time and author unknown').waitFor()
  await page.getByRole('button', { name: 'Editing' }).click()
  await page.getByRole('button', { name: 'Roll back' }).waitFor({ state: 'detached' })
  await page.getByRole('link', { name: 'Created old' }).click()
  await page.getByRole('textbox', { name: 'Diff of old' }).waitFor()
  expect(await page.getByRole('button', { name: 'Roll back' }).count()).toBe(0)
  expect(await page.getByLabel('Reason').count()).toBe(0)
})

test('masks secrets in the value, history and rollback preview until they are revealed', async () => {
  await using served = await serveKeys({ 'db/json': '{"pass":"hush0"}', 'db/password': 'hush1' })
  await put(served, 'db/password', 'hush2')
  await put(served, 'db/json', '{"port":1,"pass":"hush3"}')
  await using visitor = await visit(browser, `${served.url}/#/keys/db/password`)
  const { page } = visitor
  const button = (name: string) => page.getByRole('button', { name, exact: true })
  const expectMasked = async (text: string) => {
    await page.getByText(text).filter({ visible: true }).first().waitFor()
    expect(await page.getByText('hush').count()).toBe(0)
    expect(await page.content()).not.toContain('hush')
  }
  await expectMasked('********')
  expect(await page.locator('.facts').innerText()).not.toContain('5 B')
  await button('Reveal').press('Enter')
  await page.getByLabel('Value of db/password').getByText('hush2').waitFor()
  // Focus stays on the button.
  await page.keyboard.press('Enter')
  await expectMasked('********')
  await button('Reveal').click()
  await page.getByRole('link', { name: 'History' }).click()
  await expectMasked('(changed)')
  await button('Reveal').click()
  await page.getByText('hush2').waitFor()
  await page.getByRole('button', { name: 'Created' }).click()
  await expectMasked('********')

  await button('Roll back folder to this point…').click()
  const dialog = page.getByRole('dialog')
  await dialog.getByRole('option', { name: 'change db/json' }).click()
  await expectMasked('(changed)')
  await dialog.getByRole('button', { name: 'Reveal' }).click()
  await dialog.getByText('hush0').waitFor()
  await button('Cancel').click()
  await button('Roll back to this value…').click()
  await button('Roll back 1 key').click()
  await page.getByText('Rolled back.').waitFor()
  expect((await stored(served))['db/password']).toBe('hush1')
})

test('masks the secret of another client in a conflict, and saves what was typed', async () => {
  await using served = await serveKeys({})
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/token`)
  const { page } = visitor
  await page.getByLabel('Value of token').fill('mine')
  await put(served, 'token', 'hush')
  await passTimeUntil(page.getByRole('deletion').getByText('********'))
  expect(await page.getByText('hush').count()).toBe(0)
  await page.getByRole('button', { name: 'Overwrite' }).click()
  await page.getByText('Saved.').waitFor()
  expect(await stored(served)).toEqual({ token: 'mine' })
})

describe('actions on a folder', () => {
  const environments = {
    'app/live/db/host': 'live-db',
    'app/live/old': 'x',
    'app/live/port': '80',
    'app/live/workers': '2',
    'app/test/db/host': 'test-db',
    'app/test/password': 'hush',
    'app/test/port': '80',
    'app/test/workers': '4',
  }

  const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

  /** Opens a dialog by keyboard, and types after the parent folder in its first field. */
  async function open(page: Page, action: string, sibling: string): Promise<Locator> {
    await button(page, `${action}…`).press('Enter')
    const dialog = page.getByRole('dialog', { name: action })
    await dialog.getByText('Enter a folder.').waitFor()
    await page.keyboard.type(sibling)
    return dialog
  }

  test('Compare works in read-only mode, which hides Copy and Rename', async () => {
    await using served = await serveKeys(environments)
    await using visitor = await visit(browser, `${served.url}/#/keys/app/test/`)
    const { page } = visitor
    await button(page, 'Editing').click()
    await button(page, 'Copy…').waitFor({ state: 'detached' })
    expect(await button(page, 'Rename…').count()).toBe(0)
    const dialog = await open(page, 'Compare', 'liv')
    await dialog.getByRole('alert').getByText('Cannot compare').waitFor()
    await page.keyboard.type('e')
    await dialog
      .getByText('2 different · 1 only in app/test/ · 1 only in app/live/ · 1 equal')
      .waitFor()
    expect(await dialog.getByRole('option').allTextContents()).toEqual([
      'differsapp/live/db/hosttest-db → live-db',
      'onlyapp/live/oldx',
      'onlyapp/test/password********',
      'differsapp/live/workers4 → 2',
    ])
  })

  test('Copy selects and prunes, stops for a change after the preview, and is undone', async () => {
    await using served = await serveKeys(environments)
    await using visitor = await visit(browser, `${served.url}/#/keys/app/test/`)
    const { page } = visitor
    const dialog = await open(page, 'Copy', 'live')
    await dialog.getByText('app/test/ to app/live/: 1 to add · 2 to change · 0 to delete').waitFor()
    await dialog.getByLabel('Only').fill('workers, password,')
    await button(page, 'Copy 2 keys').waitFor()
    await dialog.getByLabel('Only').clear()
    await dialog.getByLabel('Except').fill('bd/')
    await dialog.getByRole('alert').getByText('Cannot copy').waitFor()
    await dialog.getByLabel('Except').fill('db/')
    await dialog.getByLabel('Prune').press('Space')
    const apply = button(page, 'Copy 2 keys and delete 1')
    await apply.waitFor()
    expect(await page.content()).not.toContain('hush')

    const { header } = await put(served, 'app/test/workers', '8')
    const before = await stored(served)
    await apply.press('Enter')
    await dialog.getByRole('alert').getByText('Copy failed').waitFor()
    await dialog.getByRole('option', { name: 'change app/live/workers 2 → 8' }).waitFor()
    expect(await stored(served)).toEqual(before)
    await apply.press('Enter')
    await page.getByText('Copied 3 changes to app/live/.').waitFor()
    const copied = {
      'app/live/old': undefined,
      'app/live/password': 'hush',
      'app/live/workers': '8',
    }
    expect(await stored(served)).toEqual({ ...before, ...copied })
    expect(served.member.store.header().revision).toBe(header.revision + 1)
    await button(page, 'Undo').press('Enter')
    await page.getByText('Copy undone.').waitFor()
    expect(await stored(served)).toEqual(before)
  })

  test('a Copy that prunes most of the destination needs a confirmation', async () => {
    const old = Object.fromEntries([...'abcdef'].map((name) => [`live/${name}`, '']))
    await using served = await serveKeys({ ...old, 'test/port': '80' })
    await using visitor = await visit(browser, `${served.url}/#/keys/test/`)
    const { page } = visitor
    const dialog = await open(page, 'Copy', 'live')
    await dialog.getByLabel('Prune:').check()
    const apply = button(page, 'Copy 1 key and delete 6')
    expect(await apply.isDisabled()).toBe(true)
    await dialog.getByLabel('Prune anyway').check()
    await apply.click()
    await page.getByText('Copied 7 changes').waitFor()
    expect(await stored(served)).toEqual({ 'live/port': '80', 'test/port': '80' })
  })

  test('Rename overwrites only what was confirmed, and its Undo keeps a later change', async () => {
    await using served = await serveKeys({
      'password/a': 'hush1',
      'password/b': 'hush2',
      'c/b': '1',
    })
    const { id: lease } = await served.member.store.leaseGrant({ ttl: 600 })
    await put(served, 'password/lock', '', lease)
    await using visitor = await visit(browser, `${served.url}/#/keys/password/`)
    const { page } = visitor
    const dialog = await open(page, 'Rename', 'c')
    await dialog.getByText('1 leased key will be skipped').waitFor()
    await dialog.getByRole('option', { name: 'add c/a' }).click()
    await dialog.getByText('Secrets are masked.').waitFor()
    expect(await page.content()).not.toContain('hush')
    expect(await dialog.getByRole('option').first().textContent()).toMatch(/^conflictc\/b/)
    const apply = button(page, 'Rename 2 keys')
    expect(await apply.isDisabled()).toBe(true)

    await dialog.getByLabel('Rename anyway').check()
    await put(served, 'c/a', 'theirs')
    await apply.click()
    await dialog.getByRole('option', { name: 'conflict c/a' }).waitFor()
    expect(await apply.isDisabled()).toBe(true)
    await dialog.getByLabel('Rename anyway').check()
    await apply.click()
    await page.getByRole('region', { name: 'Folder c/' }).waitFor()
    await put(served, 'c/a', 'later')
    await button(page, 'Undo').click()
    await page.getByText('Undo failed: c/a has changed since').waitFor()
    expect(await stored(served)).toEqual({ 'c/a': 'later', 'c/b': 'hush2', 'password/lock': '' })
  })

  test('a restricted user renames 10,000 keys, but only within their permissions', async () => {
    await using served = await serveKeys({}, '--bcrypt-cost=4')
    await Promise.all(
      Array.from({ length: 10_000 }, (_, at) => put(served, `a1/${10_000 + at}`, '')),
    )
    await turnOnAuth(served.member.store)
    await using visitor = await visit(browser, `${served.url}/#/keys/a1/`)
    const { page } = visitor
    await logIn(page, 'ann', 'hers')
    await page.getByText('10,000 keys').waitFor()
    const dialog = await open(page, 'Rename', 'b')
    await dialog.getByText(/Cannot rename: .*permission/).waitFor()
    await dialog.getByLabel('New name').fill('a2')
    await dialog.getByRole('listbox').press('End')
    await dialog.getByRole('option', { name: 'delete a1/19999', selected: true }).waitFor()
    expect(await dialog.getByRole('option').count()).toBeLessThan(50)
    await button(page, 'Rename 10,000 keys').click()
    await page.getByRole('region', { name: 'Folder a2/' }).waitFor()
    await button(page, 'Undo').click()
    await page.getByRole('region', { name: 'Folder a1/' }).getByText('10,000 keys').waitFor()
  })
})
