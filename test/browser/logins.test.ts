import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { decodeJwt, SignJWT } from 'jose'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Permission } from '../../src/wire/index.js'
import { Authority, writeIdentity } from '../support/certificates.js'
import type { ServedMember } from '../support/served-member.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { turnOnAuth } from '../support/users.js'
import { launchBrowser, logIn, passTimeUntil, serveKeys, visit, visitWithClock } from './browser.js'

const folder = await temporaryFolder('logins')
const authority = await Authority.create()
const own = writeIdentity(folder.path, 'member', await authority.issue())
const jwt = `--auth-token=jwt,sign-method=ES256,priv-key=${own.key}`
let browser: Browser

beforeAll(async () => {
  browser = await launchBrowser()
})

afterAll(async () => {
  await browser?.close()
  await folder.remove()
})

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true })
const form = (page: Page) => page.locator('.log-in')
const tokenOf = (page: Page) => page.evaluate<string>("sessionStorage.getItem('metastore.token')")
const userOf = ({ member }: ServedMember, token: string) =>
  member.store.auth.identify(() => ({ token })).user

async function serveUsers(...flags: string[]) {
  const served = await serveKeys({ a: '1' }, '--bcrypt-cost=4', ...flags)
  await turnOnAuth(served.member.store)
  return served
}

/** Like a duplicated tab, a window that a page opens gets a copy of its session storage. */
async function duplicate(page: Page): Promise<Page> {
  const opening = page.waitForEvent('popup')
  await page.evaluate('void open(location.href)')
  const copy = await opening
  await button(copy, 'Log out').waitFor()
  return copy
}

/** Advances the date of the member, which runs in this process, beyond a token's lifetime. */
function expireTokens(): void {
  vi.setSystemTime(Date.now() + 301_000)
  onTestFinished(() => void vi.useRealTimers())
}

async function save(page: Page, value: string) {
  await page.getByRole('textbox', { name: 'Value of a' }).fill(value)
  await button(page, 'Save').click()
  await page.getByText('Saved.').waitFor()
}

test.each([
  ['a simple token', [], undefined],
  ['a JWT', [jwt], 'root'],
])('with %s, a logout ends the duplicated tabs and no other login', async (_, flags, user) => {
  await using served = await serveUsers(...flags)
  const url = `${served.url}/#/keys/a`
  await using visitor = await visit(browser, url)
  const { page } = visitor
  await logIn(page, 'root', 'secret')
  const token = await tokenOf(page)
  const separate = await page.context().newPage()
  await separate.goto(url)
  await logIn(separate, 'root', 'secret')
  const [open, unloaded] = [await duplicate(page), await duplicate(page)]
  await unloaded.goto(`${served.url}/health`)
  // The first tab has the password, and must not use it to log in again.
  await Promise.all([open.waitForResponse('**/logout'), button(open, 'Log out').click()])
  expect(userOf(served, token)).toBe(user)
  await unloaded.goto(url)
  for (const each of [page, open, unloaded]) {
    await form(each).waitFor()
    expect(await tokenOf(each)).toBeNull()
    expect(await form(each).locator('.quiet').count()).toBe(0)
  }
  await separate.reload()
  await save(separate, '2')
})

test.each([
  ['is unreachable', (route) => route.abort()],
  [
    'runs 0.11.0',
    (route) => route.fulfill({ status: 404, json: { code: 5, message: 'Not Found' } }),
  ],
])('if the member %s, a logout works in the browser and says so', async (_, respond) => {
  await using served = await serveUsers()
  await using visitor = await visit(browser, served.url)
  const { page } = visitor
  await logIn(page, 'root', 'secret')
  const copy = await duplicate(page)
  await page.context().route('**/logout', respond)
  await button(page, 'Log out').click()
  await page.getByText('The server did not confirm it').waitFor()
  await copy.reload()
  await form(copy).waitFor()
})

test('an expired JWT is replaced, and after a reload needs a new login', async () => {
  await using served = await serveUsers(jwt)
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  await logIn(page, 'ann', 'hers')
  const token = await tokenOf(page)
  expect(decodeJwt(token).username).toBe('ann')
  expireTokens()
  await save(page, '2')
  expect(await tokenOf(page)).not.toBe(token)
  await page.reload()
  expireTokens()
  await passTimeUntil(page.getByText('Your session has expired.'))
  await logIn(page, 'ann', 'hers')
  await save(page, '3')
})

test("an issuer's token logs in as the password, until it expires", async () => {
  const issuer = 'https://ci.example'
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const keys = join(folder.path, 'keys.json')
  writeFileSync(keys, JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] }))
  const sign = () =>
    new SignJWT({ iss: issuer, aud: 'shop', sub: 'job' })
      .setExpirationTime('5m')
      .setProtectedHeader({ alg: 'ES256' })
      .sign(privateKey)
  await using served = await serveUsers(
    `--login-issuer=issuer=${issuer},audience=shop,jwks-file=${keys}`,
  )
  const binding = { issuer, claims: [{ name: 'sub', value: 'job' }] }
  const grant = [Permission.create({ key: Buffer.from('a'), permType: 2 })]
  await served.member.store.auth.changeUser({ name: 'ci', create: true, binding, grant })
  await using visitor = await visitWithClock(browser, `${served.url}/#/keys/a`)
  const { page } = visitor
  await logIn(page, 'ci', await sign())
  expireTokens()
  await passTimeUntil(page.getByText('Your session has expired.'))
  await logIn(page, 'ci', await sign())
  await save(page, '2')
})

test("a certificate's user saves without a login, and loses access with its removal", async () => {
  await using served = await serveUsers(
    '--listen-client-urls=https://127.0.0.1:0',
    `--cert-file=${own.cert}`,
    `--key-file=${own.key}`,
    `--trusted-ca-file=${writeIdentity(folder.path, 'ca', authority.identity).cert}`,
    '--client-cert-auth',
  )
  const ann = writeIdentity(folder.path, 'ann', await authority.issue({ commonName: 'ann' }))
  await using visitor = await visit(browser, `${served.url}/#/keys/a`, {
    ignoreHTTPSErrors: true,
    clientCertificates: [{ origin: served.url, certPath: ann.cert, keyPath: ann.key }],
  })
  const { page } = visitor
  await save(page, '2')
  await button(page, 'Log in').click()
  await logIn(page, 'root', 'secret')
  const token = await tokenOf(page)
  await button(page, 'Log out').click()
  await expect.poll(() => userOf(served, token)).toBeUndefined()
  await page.goto(`${served.url}/#/history/a`)
  await page.getByRole('main').getByText('ann').first().waitFor()
  await served.member.store.auth.change({ userDelete: { name: 'ann' } })
  await page.getByText('(not a user)').waitFor()
})

test.each([
  ['keeps Host', '/', false],
  ['changes Host and strips a path', '/tools/metastore/', true],
])('behind a proxy that %s, a user logs in, saves and logs out', async (_, base, changesHost) => {
  const outside: string[] = []
  await using proxy = createServer((incoming, outgoing) => {
    const { method, url = '' } = incoming
    if (!url.startsWith(base)) {
      outside.push(url)
      return outgoing.writeHead(404).end()
    }
    const target = new URL(served.url)
    const headers = { ...incoming.headers, ...(changesHost && { host: target.host }) }
    const options = { method, path: url.slice(base.length - 1), headers, agent: false }
    const forwarded = request(target, options, (response) => {
      response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers))
    })
    incoming.pipe(forwarded).on('error', () => outgoing.destroy())
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  const origin = `http://db.example:${(proxy.address() as AddressInfo).port}`
  await using served = await serveUsers(
    changesHost ? `--cors=${origin}` : '--host-whitelist=*,db.example',
  )
  await using visitor = await visit(browser, `${origin}${base}#/keys/a`)
  const { page } = visitor
  await logIn(page, 'root', 'secret')
  const token = await tokenOf(page)
  await button(page, 'Read-only').click()
  await save(page, '2')
  await page.getByRole('button', { name: 'Export' }).click()
  await page.getByRole('dialog').press('Escape')
  await Promise.all([
    page.waitForResponse((response) => response.url().endsWith('/metrics') && response.ok()),
    page.getByRole('link', { name: 'Overview' }).click(),
  ])
  await button(page, 'Log out').click()
  await expect.poll(() => userOf(served, token)).toBeUndefined()
  expect(outside).toEqual([])
})
