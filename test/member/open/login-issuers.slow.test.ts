import { generateKeyPairSync } from 'node:crypto'
import { once } from 'node:events'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { SignJWT } from 'jose'
import { expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { connect, Metastore } from '../../../src/index.js'
import { runLine } from '../../support/run-command.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { turnOnAuth } from '../../support/users.js'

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
  await using served = await serveWithIssuer(200, ...flags)
  const exp = Math.floor(Date.now() / 1000) + 300
  const [own, other] = [await tokenOf('job', exp), await tokenOf('other')]
  await served.put(own)
  await expect(served.put(other)).rejects.toMatchObject({ code: 'login-failed' })
  const { token } = await served.auth.authenticate({ name: 'ci', password: own }, asProgram)
  expect(served.auth.identify(() => ({ token })).notAfterMs).toBe(exp * 1000)
  await served.member.close()
  const stored = readdirSync(folder.path, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => readFileSync(join(parentPath, name)))
  const log = JSON.stringify(served.lines, (_, each) => (typeof each === 'bigint' ? 0 : each))
  expect(log).toContain('a claim differs')
  for (const part of [...own.split('.'), ...other.split('.')]) {
    expect([log, ...stored].some((each) => each.includes(part))).toBe(false)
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
