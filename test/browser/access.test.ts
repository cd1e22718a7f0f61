import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { anonymous } from '../../src/base/caller.js'
import { connect } from '../../src/client/index.js'
import { Permission } from '../../src/wire/index.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import { grant, turnOnAuth } from '../support/users.js'
import { launchBrowser, logIn, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

const folder = mkdtempSync(join(tmpdir(), 'metastore-access-'))
const authority = await Authority.create()
const own = writeIdentity(folder, 'member', await authority.issue())
let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(async () => {
  await browser.close()
  rmSync(folder, { recursive: true })
})

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })

test.each([
  [['--advertise-client-urls=http://db.example:2379'], 'Healthy'],
  [[], "--host-whitelist '*,db.example'"],
  [['--host-whitelist=*,db.example'], 'Healthy'],
  [['--host-whitelist=other.example'], '--host-whitelist; add it'],
])('opened by a host name with %j, the page shows %s', async (flags, text) => {
  await using served = await serveKeys({}, ...flags)
  await using visitor = await visit(browser, served.url.replace('127.0.0.1', 'db.example'))
  await visitor.page.getByText(text).waitFor()
})

test('behind a proxy that rewrites Host, the page names a setting that works', async () => {
  await using blocked = await serveKeys({})
  let target = new URL(blocked.url)
  await using proxy = createServer((incoming, outgoing) => {
    const headers = { ...incoming.headers, host: target.host }
    const options = { method: incoming.method, path: incoming.url, headers, agent: false }
    const forwarded = request(target, options, (response) => {
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
    })
    incoming.pipe(forwarded).on('error', () => outgoing.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const origin = `http://db.example:${(proxy.address() as AddressInfo).port}`
  await using allowed = await serveKeys({}, '--cors', origin)
  await using visitor = await visitWithClock(browser, origin)
  await visitor.page.getByText(`--cors ${origin}`).waitFor()
  target = new URL(allowed.url)
  await passTimeUntil(visitor.page.getByText('Healthy'))
})

test.each([
  ['ann', 'You have read access to:'],
  ['nobody', '(not a user)'],
])('the certificate of %s shows "%s" and allows a login', async (commonName, text) => {
  await using served = await serveKeys(
    { 'a/port': '80', other: '1' },
    '--listen-client-urls=https://127.0.0.1:0',
    `--cert-file=${own.cert}`,
    `--key-file=${own.key}`,
    `--trusted-ca-file=${writeIdentity(folder, 'ca', authority.identity).cert}`,
    '--client-cert-auth',
    '--bcrypt-cost=4',
  )
  await turnOnAuth(served.member.store)
  const { cert, key } = writeIdentity(folder, commonName, await authority.issue({ commonName }))
  await using visitor = await visit(browser, `${served.url}/#/keys`, {
    ignoreHTTPSErrors: true,
    clientCertificates: [{ origin: served.url, certPath: cert, keyPath: key }],
  })
  const { page } = visitor
  await page.getByText(text).waitFor()
  await button(page, 'Log in').click()
  await button(page, 'Cancel').click()
  await button(page, 'Log in').click()
  await logIn(page, 'root', 'secret')
  await page.getByText('other', { exact: true }).waitFor()
  await button(page, 'Log out').click()
  await page.getByText(text).waitFor()
  expect(await page.getByText('other', { exact: true }).count()).toBe(0)
})

test('with JWTs, a role change takes effect without a login until the page is reloaded', async () => {
  const jwt = `--auth-token=jwt,sign-method=ES256,priv-key=${own.key}`
  await using served = await serveKeys({}, jwt, '--bcrypt-cost=4')
  const { store } = served.member
  await turnOnAuth(store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await grant(store, 'a', 'shop/', 'shop0')
  await passTimeUntil(page.getByText('shop/'))
  await page.reload()
  await grant(store, 'a', 'mail/', 'mail0')
  await passTimeUntil(page.getByText('Your session has expired.'))
  await logIn(page, 'ann', 'hers')
  await page.getByText('mail/').waitFor()
  await store.auth.change({ userDelete: { name: 'ann' } })
  await passTimeUntil(button(page, 'Log in'))
})

test('a draft survives a revoked token and disabling authentication', async () => {
  await using served = await serveKeys({ a: '1' }, '--bcrypt-cost=4')
  const { store } = served.member
  await turnOnAuth(store)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  const value = page.getByRole('textbox', { name: 'Value of a' })
  await logIn(page, 'root', 'secret')
  await value.press('x')
  await page.getByRole('button', { name: 'Export' }).click()
  await page.getByRole('dialog').waitFor()
  await store.auth.change({
    userChangePassword: { name: 'root', password: 'new', hashedPassword: '' },
  })
  await passTimeUntil(page.getByText('Your session has expired.'))
  await logIn(page, 'root', 'new')
  await store.auth.change({ disable: {} })
  await passTimeUntil(page.locator('.head', { hasNotText: 'Log out' }))
  expect(await value.innerText()).toBe('x1')
})

test('an owner sees her team and her prefix, and root is warned about a login that she set', async () => {
  await using served = await serveKeys({ 'shop/prod/a': '1', 'shop/b': '2' }, '--bcrypt-cost=4')
  const { store } = served.member
  await turnOnAuth(store)
  await store.auth.changeUser({ name: 'ann', own: ['shop/'] })
  await store.auth.changeUser({ name: 'outsider', create: true, noPassword: true })
  const read = Permission.create({ key: Buffer.from('shop/b') })
  await store.auth.changeUser(
    { name: 'shop/ci', create: true, password: 'p', grant: [read] },
    { caller: { ...anonymous, user: 'ann' } },
  )
  await using visitor = await visit(browser, `${served.url}/#/users`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await page.getByText('owns shop/').waitFor()
  await page.getByText('read shop/b').waitFor()
  expect(await page.getByText('outsider').count()).toBe(0)
  expect(await button(page, 'New user').count()).toBe(0)
  await page.getByRole('link', { name: 'Top', exact: true }).click()
  await page.getByRole('link', { name: 'shop/', exact: true }).click()
  await page.getByRole('link', { name: 'shop/prod/' }).waitFor()
  await page.getByRole('link', { name: 'Users' }).click()
  await button(page, 'Log out').click()
  await logIn(page, 'root', 'secret')
  await page.getByText('login set by the owners of shop/').waitFor()
  await button(page, 'Edit user shop/ci').click()
  await page.getByRole('checkbox', { name: 'a', exact: true }).click()
  await page.getByText("may know this user's login").waitFor()
})

test('a restricted user searches every readable prefix, range and key, once each', async () => {
  const readable = ['a/1', 'a/2', 'c', 'e1', 'f', 'z']
  const keys = [...readable, 'b', 'c2', 'e0', 'f5'].map((key) => [key, 'needle'])
  await using served = await serveKeys(Object.fromEntries(keys), '--bcrypt-cost=4')
  const { store } = served.member
  await turnOnAuth(store)
  const ranges = { y: '\0', 'a/': 'a0', c: '', e1: 'f1', f: 'f5', z: '' }
  for (const [key, end] of Object.entries(ranges)) await grant(store, 'a', key, end)
  await using visitor = await visit(browser, `${served.url}/#/keys`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await button(page, 'Search').click()
  await page.getByRole('searchbox').fill('needle')
  await page.getByText('6 found.').waitFor()
  expect(await page.getByRole('treeitem').locator('.name').allInnerTexts()).toEqual(readable)
})

test('a restricted user sees the lag of the consumers that she may read', async () => {
  await using served = await serveKeys({})
  await using client = connect(served.url)
  await client.topics.create('jobs')
  for (const namespace of ['mine/', 'private/']) {
    await using consumer = client
      .namespace(namespace)
      .topics.consumer('jobs', { name: 'worker', autoCommit: true })
    await consumer.ready()
  }
  await turnOnAuth(served.member.store)
  await grant(served.member.store, 'a', 'mine/', 'mine0')
  await using visitor = await visit(browser, `${served.url}/#/topics`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  await page.getByText('You may not read any topic').waitFor()
  await grant(served.member.store, 'a', '__metastore/topics/', '__metastore/topics0')
  await page.getByText('jobs').click()
  await page.getByText('Only consumers whose offsets you may read').waitFor()
  await page.getByText('worker in mine/ lag 0').waitFor()
  expect(await button(page, 'worker').count()).toBe(1)
})
