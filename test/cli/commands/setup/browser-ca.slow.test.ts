import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { connect, createServer } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { validityFor } from '../../../../src/cli/commands/setup/validity.js'
import { type Identity, issueCertificate } from '../../../../src/net/tls/certificates.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

async function setUp(members: string) {
  const folder = await temporaryFolder('setup')
  onTestFinished(() => folder[Symbol.asyncDispose]())
  const read = (name: string) => readFileSync(join(folder.path, name), 'utf8')
  const identity = (name: string) => ({ cert: read(`${name}.crt`), key: read(`${name}.key`) })
  async function run(line: string) {
    const { code, out, err } = await runLine(`${line} --dir ${folder.path}`, {})
    expect(code, err).toBe(0)
    return out
  }
  /** Verifies the chain alone. Like a member, the server also sends the unconstrained CA. */
  async function verdictOn(server: Identity): Promise<string> {
    await using listener = createServer({ ...server, ca: read('admin/ca.crt') })
    await once(listener.listen(0, '127.0.0.1'), 'listening')
    const { port } = listener.address() as AddressInfo
    const options = { ca: read('browser-ca.crt'), checkServerIdentity: () => undefined }
    const socket = connect(port, '127.0.0.1', options)
    return await once(socket, 'secureConnect')
      .then(
        () => 'valid',
        ({ message }) => message,
      )
      .finally(() => socket.destroy())
  }
  await run(`init ${members}`)
  return { run, read, identity, verdictOn }
}

test("a browser's CA is valid for the members, and for no other site", async () => {
  const { run, read, identity, verdictOn } = await setUp(
    'a=10.0.0.1 b=fd00::1 c=app d=db.test e=e.db.test --san *.pods.test',
  )
  expect(await run('cert browser ann')).toMatch(/trust the CA in .*browser-ca\.crt/)
  const serverAuth = '1.3.6.1.5.5.7.3.1'
  expect(new X509Certificate(read('browser-ca.crt')).keyUsage).toEqual([serverAuth])
  for (const name of 'abcde') expect(await verdictOn(identity(`${name}/server`))).toBe('valid')
  for (const host of ['other.test', 'shop.app', 'x.e.db.test', '10.0.0.2', 'fd00::2']) {
    const other = await issueCertificate({
      commonName: 'other site',
      purpose: 'server',
      hosts: [host],
      issuer: identity('admin/ca'),
      ...validityFor(1, Date.now()),
    })
    expect(await verdictOn(other), host).toMatch(/subtree violation/)
  }
})

test("a browser's CA follows added members and a rotation", async () => {
  const { run, identity, verdictOn } = await setUp('a=a.test')
  expect(await run('cert member b=b.test')).not.toContain('browser')
  await run('cert browser ann')
  expect(await run('cert member c=b.test:3000')).not.toContain('browser')
  expect(await run('cert member d=10.0.0.4')).toContain('Replace it in browsers')
  for (const name of 'abcd') expect(await verdictOn(identity(`${name}/server`))).toBe('valid')
  for (const step of ['start', 'keys', 'finish']) await run(`cert rotate ${step}`)
  await run('cert browser bob')
  expect(await verdictOn(identity('d/server'))).toBe('valid')
})
