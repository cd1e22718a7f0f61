import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import { expect, test } from 'vitest'
import { parseSegmentKey } from '../../../src/archive/format/files/names.js'
import { decodeParts } from '../../../src/archive/format/files/segment.js'
import { readCatalogue } from '../../../src/archive/format/index.js'
import { openTarget } from '../../../src/archive/target/index.js'
import { asProgram } from '../../../src/base/caller.js'
import { connect, Metastore } from '../../../src/index.js'
import { runLine } from '../../support/run-command.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { turnOnAuth } from '../../support/users.js'
import { waitFor } from '../../support/wait-for.js'

const issuer = 'https://ci.example'
const fields = `issuer=${issuer},audience=shop`
const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
const keySet = JSON.stringify({ keys: [publicKey.export({ format: 'jwk' })] })

function tokenOf(sub: string, exp = Math.floor(Date.now() / 1000) + 300): Promise<string> {
  return new SignJWT({ iss: issuer, aud: 'shop', sub, exp })
    .setProtectedHeader({ alg: 'ES256' })
    .sign(privateKey)
}

async function serveWithIssuer(status: number, ...flags: string[]) {
  const stack = new AsyncDisposableStack()
  const server = stack.use(createServer((_, response) => response.writeHead(status).end(keySet)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  const flag = `--login-issuer=${fields},jwks-url=${url}`
  const served = stack.use(
    await serveMember(flag, '--listen-client-urls=http://127.0.0.1:0', '--bcrypt-cost=4', ...flags),
  )
  const { auth } = served.member.store
  await turnOnAuth(served.member.store)
  const binding = { issuer, claims: [{ name: 'sub', value: 'job' }] }
  await auth.changeUser({ name: 'ci', create: true, binding, own: ['shop/'] }, asProgram)
  async function put(password: string, timeoutMs?: number) {
    await using client = connect(served.url, { user: 'ci', password, timeoutMs })
    await client.put('shop/a', '1')
  }
  return { ...served, auth, put, [Symbol.asyncDispose]: () => stack.disposeAsync() }
}

test('a job logs in until its token expires, and the token is stored nowhere', async () => {
  await using folder = await temporaryFolder('login-issuers')
  const flags = ['--data-dir', join(folder.path, 'data'), '--audit-log', join(folder.path, 'audit')]
  const backup = join(folder.path, 'backup')
  await using served = await serveWithIssuer(200, ...flags, '--backup-directory', backup)
  const exp = Math.floor(Date.now() / 1000) + 300
  const [own, other] = [await tokenOf('job', exp), await tokenOf('other')]
  await served.put(own)
  await expect(served.put(other)).rejects.toMatchObject({ code: 'login-failed' })
  const { token } = await served.auth.authenticate({ name: 'ci', password: own }, asProgram)
  expect(served.auth.identify(() => ({ token })).notAfterMs).toBe(exp * 1000)
  // Once this write is in the backup, so are the logins before it.
  await served.put(own)
  await waitFor('the last write is archived', async () => {
    const { timelines } = await readCatalogue(await openTarget(backup))
    return timelines[0]?.periods[0]?.last.revision === 3
  })
  await served.member.close()
  const stored = readdirSync(folder.path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name)))
  const archived = readdirSync(backup, { recursive: true, encoding: 'utf8' })
    .filter((key) => parseSegmentKey(key) !== undefined)
    .flatMap((key) => decodeParts(key, readFileSync(join(backup, key))))
    .flatMap(({ entries }) => entries.map(({ data }) => Buffer.from(data)))
  expect(archived.some((each) => each.includes('shop/a'))).toBe(true)
  const log = JSON.stringify(served.lines, (_, each) => (typeof each === 'bigint' ? 0 : each))
  expect(log).toContain('a claim differs')
  for (const part of [...own.split('.'), ...other.split('.')]) {
    expect([log, ...stored, ...archived].some((each) => each.includes(part))).toBe(false)
  }
})

test('a member starts while its issuer is down, and status reports that', async () => {
  await using served = await serveWithIssuer(503)
  const password = await tokenOf('job')
  await expect(served.put(password, 2000)).rejects.toMatchObject({ code: 'login-keys-unavailable' })
  await served.auth.change({ disable: {} }, asProgram)
  const { err } = await runLine(`status --endpoints ${served.url}`, {})
  expect(err).toContain(`${issuer} (HTTP status 503), whose logins fail`)
})

test('an embedded server needs a valid key file to start', async () => {
  await using folder = await temporaryFolder('login-issuers')
  const path = join(folder.path, 'keys.json')
  const options = { settings: { 'login-issuer': [`${fields},jwks-file=${path}`] } }
  await expect(Metastore.create(options)).rejects.toThrow(/\['login-issuer'\].*ENOENT/)
  writeFileSync(path, '[]')
  await expect(Metastore.create(options)).rejects.toThrow('not a JSON Web Key Set')
  writeFileSync(path, keySet)
  await using server = await Metastore.create(options)
  expect((await server.client.status()).problems).toEqual([])
})

test('a rejected token is explained, and a rejected password is not', async () => {
  await using served = await serveWithIssuer(200)
  const text = 'etcdserver: authentication failed, invalid user ID or password'
  const errorOf = async (password: string) =>
    (await runLine(`get shop/a --endpoints ${served.url} --user ci:${password}`, {})).err
  const [expired, other] = [await tokenOf('job', 1), await tokenOf('other')]
  expect(await errorOf(expired)).toContain(`${text}; the token has expired`)
  const explained = await errorOf(other)
  expect(explained).toContain("the member's log has the reason")
  for (const part of other.split('.')) expect(explained).not.toContain(part)
  for (const password of ['wrong', 'a.b.c', 'eyJx.bnVsbA.c', 'eyJx.y.z']) {
    await expect(served.put(password)).rejects.toMatchObject({ message: text })
  }
})

test('user add and status report an issuer that the member lacks', async () => {
  await using served = await serveWithIssuer(200)
  const run = async (line: string, user = 'root:secret') =>
    (await runLine(`${line} --endpoints ${served.url} --user ${user}`, {})).err
  const add = (url: string) => run(`user add typo --issuer ${url} --claim sub=job`)
  expect(await add(`${issuer}/`)).toContain(`no --login-issuer "${issuer}/"; use "${issuer}"`)
  expect(await run('status')).toContain(`lacks the issuer of 1 user: "typo" ("${issuer}/")`)
  const masked = await run('status', `ci:${await tokenOf('job')}`)
  expect(masked).toContain('lacks the issuer of 1 user')
  expect(masked).not.toContain('typo')
  expect(await add(issuer)).not.toContain('warning')
  expect(await run('status')).not.toContain('lacks the issuer')
})
