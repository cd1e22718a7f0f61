import { expect, test } from 'vitest'
import { systemClock } from '../../../src/base/time/clock.js'
import { readInvocation } from '../../../src/cli/parsing/command-line.js'
import { withDiscoveredMembers } from '../../../src/member/decide/discovery.js'
import { identityFromFlags } from '../../../src/member/decide/facts.js'
import { NameResolver } from '../../../src/net/dns/index.js'
import { system } from '../../../src/system/index.js'
import { NameServer } from '../../net/dns/name-server.js'
import { recordingLogger } from '../../support/recording-logger.js'
import { serveMember } from '../../support/served-member.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

async function zone(service: string, ...targets) {
  const server = await NameServer.start()
  server.records.set(`SRV _${service}._tcp.x.test`, targets)
  for (const [at, host] of [...'abc'].entries()) {
    server.records.set(`A ${host}.test`, [`127.0.0.${at + 1}`])
  }
  return server
}

function configure(flags: string) {
  const invocation = readInvocation({
    words: flags.split(' '),
    environment: {},
    readFile: () => '',
  })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  return invocation.configuration
}

function discover(server: NameServer, url: string, flags = '--name own', signal?: AbortSignal) {
  const openResolver = () => new NameResolver(systemClock, server.sources)
  return withDiscoveredMembers(
    configure(`--discovery-srv x.test --initial-advertise-peer-urls ${url} ${flags}`),
    { network: { ...system.network, openResolver }, logger: recordingLogger([]), signal },
  )
}

test('members find themselves by address, and agree on the IDs', async () => {
  using server = await zone('etcd-server', 'c.test:1', 'gone.test:1', 'a.test:1', 'b.test:1')
  const first = await discover(server, 'http://127.0.0.2:1', '--name 0')
  expect(first.initialCluster).toEqual([
    { name: '1', peerUrls: ['http://a.test:1'] },
    { name: '0', peerUrls: ['http://b.test:1'] },
    { name: '2', peerUrls: ['http://c.test:1'] },
  ])
  expect(first.peerServerName).toBeUndefined()
  const one = identityFromFlags(first)
  const other = identityFromFlags(await discover(server, 'http://c.test:1'))
  expect([other.clusterId, other.initialMembers[1]?.id]).toEqual([one.clusterId, one.memberId])
})

test('https peers need a certificate for the domain, unless a CA is trusted', async () => {
  using server = await zone('etcd-server-ssl-blue', 'a.test:1', 'b.test:1')
  const flags =
    '--discovery-srv-name blue --listen-peer-urls https://127.0.0.1:1 --peer-cert-file c --peer-key-file k'
  expect((await discover(server, 'https://a.test:1', flags)).peerServerName).toBe('x.test')
  const trusting = await discover(server, 'https://a.test:1', `${flags} --peer-trusted-ca-file ca`)
  expect(trusting.peerServerName).toBeUndefined()
})

test("a host's https and http records are one member", async () => {
  using server = await zone('etcd-server', 'a.test:1', 'b.test:1')
  server.records.set('SRV _etcd-server-ssl._tcp.x.test', ['b.test:2'])
  const { initialCluster } = await discover(server, 'http://a.test:1')
  expect(initialCluster[1]?.peerUrls).toEqual(['http://b.test:1', 'https://b.test:2'])
})

test.each([
  ['http://a.test:2', '--name own', 'cannot find local etcd member "own" in SRV records'],
  ['https://a.test:1', '--name own', 'cannot find local etcd member "own" in SRV records'],
  ['http://gone.test:1', '--name own', 'peer-urls: cannot resolve gone.test: no such name'],
  ['http://a.test:1', '--discovery-srv-name y', 'cannot resolve _etcd-server-y._tcp.x.test'],
  ['http://a.test:1', '--discovery http://d', 'instead of the discovery service, list the members'],
  ['http://a.test:1', '--initial-cluster default=http://a.test:1', 'multiple discovery or'],
])('%s with %s is rejected', async (url, flags, message) => {
  using server = await zone('etcd-server', 'a.test:1')
  await expect(async () => discover(server, url, flags)).rejects.toThrow(message)
})

test('stopping does not wait for the name server', async () => {
  using server = await zone('etcd-server')
  server.records.set('SRV _etcd-server._tcp.x.test', 'silent')
  const stop = new AbortController()
  const discovering = discover(server, 'http://a.test:1', '--name own', stop.signal)
  stop.abort(new Error('stopped'))
  await expect(discovering).rejects.toThrow('stopped')
})

test('a member with data ignores the discovery service', async () => {
  await using folder = await temporaryFolder()
  const flags = ['--data-dir', folder.path, '--listen-client-urls', 'http://127.0.0.1:0']
  await using first = await serveMember(...flags)
  await first.member.close()
  await using second = await serveMember(...flags, '--discovery-endpoints', '127.0.0.1:1')
  expect(second.member.clientUrls).toHaveLength(1)
})
