import { writeFileSync } from 'node:fs'
import { connect as connectTls } from 'node:tls'
import { expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { connect } from '../../../src/index.js'
import { Authority, daysFromNow, writeIdentity } from '../../support/certificates.js'
import { allocateMemberSpecs, clusterFlags } from '../../support/cluster-processes.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const [previous, next] = [await Authority.create('previous'), await Authority.create('next')]
const ca = previous.identity.cert
const root = { ...(await previous.issue({ commonName: 'root' })), ca }
const patience = { timeout: 15_000 }

/** Writes a member's TLS files, and returns the flags that name them. */
async function install(folder: string, name: string, authority: Authority, prefix = '') {
  const { cert, key } = writeIdentity(folder, name, await authority.issue())
  writeFileSync(`${cert}.ca`, authority.identity.cert)
  return [
    `cert-file=${cert}`,
    `key-file=${key}`,
    `trusted-ca-file=${cert}.ca`,
    'client-cert-auth',
  ].map((flag) => `--${prefix}${flag}`)
}

async function serveSecurely(folder: string, ...flags: string[]) {
  const tlsFlags = await install(folder, 'own', previous)
  return await serveMember('--listen-client-urls=https://127.0.0.1:0', ...tlsFlags, ...flags)
}

async function statusText(url: string): Promise<string> {
  await using client = connect(url, url.startsWith('https:') ? { tls: root } : {})
  return JSON.stringify(await client.status(), (_, value) =>
    typeof value === 'bigint' ? String(value) : value,
  )
}

test.each([true, false])(
  'disabled authentication is reported if --initial-auth: %s',
  async (isSet) => {
    await using folder = await temporaryFolder('trust-problems')
    await using served = await serveSecurely(folder.path, `--initial-auth=${isSet}`)
    expect(await statusText(served.url)).not.toContain('auth-disabled')
    await served.member.store.auth.change({ disable: {} }, asProgram)
    expect((await statusText(served.url)).includes('auth-disabled')).toBe(isSet)
  },
)

test('a client that is rejected as expired is reported, unless its CA is unknown', async () => {
  await using folder = await temporaryFolder('trust-problems')
  await using served = await serveSecurely(folder.path)
  const port = Number(new URL(served.url).port)
  for (const [commonName, authority] of Object.entries({ stranger: next, shop: previous })) {
    const identity = await authority.issue({ commonName, notAfter: daysFromNow(-0.5) })
    const socket = connectTls({ ...identity, ca, host: '127.0.0.1', port })
    await new Promise((resolve) => socket.on('error', resolve).on('close', resolve).resume())
    socket.destroy()
  }
  await expect.poll(() => statusText(served.url)).toMatch(/shop\W+has expired/)
  expect(await statusText(served.url)).not.toContain('stranger')
})

test('one of two members keeps its links when given a new key and only the new CA', async () => {
  await using folder = await temporaryFolder('trust-problems')
  const specs = (await allocateMemberSpecs(folder.path))
    .slice(0, 2)
    .map((spec) => ({ ...spec, peerUrl: spec.peerUrl.replace('http:', 'https:') }))
  const members = await Promise.all(
    specs.map(async (spec) =>
      serveMember(
        '--name',
        spec.name,
        '--data-dir',
        spec.dataDirectory,
        `--listen-client-urls=http://${spec.endpoint}`,
        ...clusterFlags(spec, specs),
        ...(await install(folder.path, spec.name, previous, 'peer-')),
      ),
    ),
  )
  await using early = members[0]
  await using late = members[1]
  await using client = connect(late.url)
  await client.put('key', 'before')

  await install(folder.path, specs[0].name, next)
  // Untrusted connections would close within 6 s.
  const untilMs = performance.now() + 7000
  while (performance.now() < untilMs) await client.put('key', 'during')
  expect(await statusText(early.url)).toContain('certificate-untrusted')

  await install(folder.path, specs[1].name, next)
  await expect.poll(() => JSON.stringify(early.lines), patience).toContain('closed TLS connections')
  await expect.poll(() => statusText(early.url), patience).not.toContain('certificate-untrusted')
  await client.put('key', 'after')
})
