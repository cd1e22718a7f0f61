import { expect, test } from 'vitest'
import { systemClock } from '../../../src/base/time/clock.js'
import { ClusterDescriber } from '../../../src/consensus/peers/index.js'
import { UnfitCertificateError } from '../../../src/domain/problems/exposed-peers.js'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import { enableAuth } from '../../../src/store/index.js'
import { TestPeer } from '../../consensus/peers/test-peer.js'
import { remedyIn } from '../../remedies/printed.js'
import { Authority, writeIdentity } from '../../support/certificates.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

const ca = await Authority.create()
const patience = { timeout: 20_000 }
const hosts = { a: '127.0.0.1', b: '127.0.0.2', c: '127.0.0.3', d: '127.0.0.4' }
type Host = keyof typeof hosts

/** Members whose ports all trust one CA. Each certificate is valid for one host. */
async function site(stack: AsyncDisposableStack) {
  const { path } = stack.use(await temporaryFolder('shared-ca'))
  const [port] = await freePorts(1)
  const caFile = writeIdentity(path, 'ca', ca.identity).cert
  const urlOf = (host: Host) => `https://${hosts[host]}:${port}`
  const issue = (host: Host) => ca.issue({ commonName: 'peer', hosts: [hosts[host]] })
  const tlsOf = async (host: Host) => ({ ...(await issue(host)), ca: ca.identity.cert })
  const start = async (name: string, members: Record<string, Host>, ...flags: string[]) => {
    const host = members[name]
    const { cert, key } = writeIdentity(path, host, await issue(host))
    const served = await serveMember(
      `--name=${name}`,
      '--listen-client-urls=https://127.0.0.1:0',
      `--listen-peer-urls=${urlOf(host)}`,
      `--initial-advertise-peer-urls=${urlOf(host)}`,
      `--initial-cluster=${Object.entries(members).map(([each, at]) => `${each}=${urlOf(at)}`)}`,
      '--heartbeat-interval=50',
      '--election-timeout=500',
      ...['', 'peer-'].flatMap((side) => [
        `--${side}cert-file=${cert}`,
        `--${side}key-file=${key}`,
        `--${side}trusted-ca-file=${caFile}`,
      ]),
      ...flags,
    )
    return stack.use(served)
  }
  return { path, urlOf, tlsOf, start }
}

const enable = ({ member }) => enableAuth(member.store, { users: {} })
const names = async ({ member }) => (await member.store.members()).map(({ name }) => name).sort()

test('a machine on a new host joins once root has followed the remedy', async () => {
  await using stack = new AsyncDisposableStack()
  const { urlOf, tlsOf, start } = await site(stack)
  const members = { a: 'a', b: 'b', c: 'c' } as const
  const [a, , c] = await Promise.all(['a', 'b', 'c'].map((name) => start(name, members)))
  const { store } = a.member
  await enable(a)
  await c.member.close()
  const denial = async (host: Host, name: string) => {
    const tls = await tlsOf(host)
    const describer = new ClusterDescriber(urlOf('a'), { clock: systemClock, tls: () => tls })
    const request = { name, replaces: name, peerUrls: [urlOf(host)], mayBeRemoved: true }
    const { failure } = await describer.describe(request, { timeoutMs: 20_000 }).catch((e) => e)
    describer.close()
    return failure?.reason ?? ''
  }

  const { message } = await start('c', { ...members, c: 'd' }, '--replace=c').catch((e) => e)
  expect(message.match(/member update/g), message).toHaveLength(1)
  expect(message).not.toContain('.;')
  expect(message).toContain('record the new peer URL')
  const { values } = remedyIn(message, 'move-peer-host')
  expect(JSON.stringify(a.lines)).toContain(`member update ${values.id}`)
  await store.cluster.updateMember({ id: BigInt(`0x${values.id}`), peerUrls: [values.urls] })
  const moved = await start('c', { ...members, c: 'd' }, '--replace=c')
  await expect.poll(() => moved.member.store.auth.status().enabled, patience).toBe(true)
  await expect.poll(() => names(a), patience).toEqual(['a', 'b', 'c'])

  remedyIn(await denial('c', 'e'), 'add-peer-host')
  await store.cluster.addMember({ peerUrls: [urlOf('c')], isLearner: true })
  await start('e', { ...members, c: 'd', e: 'c' })
  await expect.poll(() => names(a), patience).toContain('e')
}, 60_000)

test("auth enable closes the connections from and to a user's certificate", async () => {
  await using stack = new AsyncDisposableStack()
  const { urlOf, tlsOf, start } = await site(stack)
  const a = await start('a', { a: 'a' })
  const { clusterId, memberId } = (await a.member.store.put({ key: Buffer.from('key') })).header
  const tls = await tlsOf('d')
  const ownUrls: string[] = []
  const peers = new Map([[memberId, [urlOf('a')]]])
  const options = { id: 9n, clusterId, ownUrls, network: { tls: () => tls } }
  const user = stack.use(await TestPeer.start(options))
  ownUrls.push(user.url)
  user.network.setPeers(peers)
  await expect.poll(() => user.network.isConnected(memberId), patience).toBe(true)
  await enable(a)
  await expect.poll(() => user.network.isConnected(memberId), patience).toBe(false)
  await expect.poll(() => JSON.stringify(a.lines), patience).toContain("no member's host")
})

test('members whose certificates name no host run without authentication, or with a list of names', async () => {
  await using stack = new AsyncDisposableStack()
  const { path, start } = await site(stack)
  const nameless = await ca.issue({ commonName: 'dialer', purpose: 'client', hosts: [] })
  const { cert, key } = writeIdentity(path, 'dialer', nameless)
  const run = (name: string, ...flags: string[]) =>
    start(
      name,
      { a: 'a', b: 'b' },
      '--data-dir',
      `${path}/${name}`,
      `--peer-client-cert-file=${cert}`,
      `--peer-client-key-file=${key}`,
      ...flags,
    )
  const first = await Promise.all([run('a'), run('b')])
  const { message } = await enable(first[0]).catch((error) => error)
  const allowed = remedyIn(message, 'name-peer-certificates').flag('--peer-cert-allowed-cn', {
    NAMES: 'peer,dialer',
  })
  await first[0].member.close()
  const a = await run('a', ...allowed)
  await expect(enable(a)).rejects.toThrow(UnfitCertificateError)
  await first[1].member.close()
  await run('b', ...allowed)
  await enable(a)
  await a.member.close()
  await expect(run('a')).rejects.toThrow(UnfitCertificateError)
}, 60_000)

test('a single member needs no fitting certificate until a member is added', async () => {
  await using stack = new AsyncDisposableStack()
  const { path, urlOf, start } = await site(stack)
  const { cert, key } = writeIdentity(path, 'dialer', await ca.issue({ hosts: [] }))
  const flags = [`--peer-client-cert-file=${cert}`, `--peer-client-key-file=${key}`]
  const a = await start('a', { a: 'a' }, ...flags)
  await enable(a)
  const adding = a.member.store.cluster.addMember({ peerUrls: [urlOf('b')], isLearner: true })
  await expect(adding).rejects.toThrow(UnfitCertificateError)
})
