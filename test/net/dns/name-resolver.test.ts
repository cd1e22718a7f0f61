import { expect, test } from 'vitest'
import { systemClock } from '../../../src/base/time/clock.js'
import { NameResolver } from '../../../src/net/dns/index.js'
import { resolverSettings, searchNames } from '../../../src/net/dns/system-files.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { NameServer } from './name-server.js'

/** Responses arrive in order, so the one to `query` has arrived once a later lookup is done. */
async function untilAnswered(server: NameServer, query: string): Promise<void> {
  await waitFor(query, () => server.queries.includes(query))
  await new NameResolver(new FakeClock(), server.sources).servicesOf('later.').catch(() => {})
}

/** Two servers, of which the second knows `a.test` and `_s.test`. */
async function twoServers(options = '') {
  const [first, second] = [await NameServer.start(), await NameServer.start()]
  first.files.resolvConf = `nameserver 127.0.0.1\nnameserver 127.0.0.2\n${options}`
  first.others.set('127.0.0.2', second)
  second.records.set('A a.test', ['127.0.0.2']).set('SRV _s.test', ['a.test:1'])
  const clock = new FakeClock()
  const resolver = new NameResolver(clock, first.sources)
  const dispose = () => {
    resolver.close()
    for (const server of [first, second]) server[Symbol.dispose]()
  }
  return { first, second, clock, resolver, [Symbol.dispose]: dispose }
}

test.each(['SERVFAIL', 'REFUSED', 'NOTIMP', 'FORMERR', 'unreachable'] as const)(
  'after %s, the next server is asked',
  async (failure) => {
    using dns = await twoServers()
    if (failure === 'unreachable') dns.first.others.set('127.0.0.1', await stoppedServer())
    else dns.first.otherwise = failure
    expect(await dns.resolver.addressesOf('a.test')).toEqual(['127.0.0.2'])
    expect(await dns.resolver.servicesOf('_s.test')).toEqual([{ host: 'a.test', port: 1 }])
  },
)

async function stoppedServer(): Promise<NameServer> {
  using server = await NameServer.start()
  return server
}

test('a silent server is given up after the timeout', async () => {
  using dns = await twoServers('options timeout:3')
  dns.first.otherwise = 'silent'
  const found = dns.resolver.addressesOf('a.test')
  await waitFor('both queries', () => dns.first.queries.length === 2)
  await dns.clock.advance(2999)
  expect(dns.second.queries).toEqual([])
  await dns.clock.advance(1)
  expect(await found).toEqual(['127.0.0.2'])
})

test('"no such name" is final, and a failure of one address family is not', async () => {
  using dns = await twoServers()
  await expect(dns.resolver.addressesOf('a.test')).rejects.toThrow('no such name')
  expect(dns.second.queries).toEqual([])
  dns.first.records.set('A a.test', 'SERVFAIL').set('AAAA a.test', 'REFUSED')
  dns.second.records.set('AAAA a.test', 'SERVFAIL')
  expect(await dns.resolver.addressesOf('a.test')).toEqual(['127.0.0.2'])
})

test('each attempt asks all servers, and then the search goes on', async () => {
  using dns = await twoServers('search broken test\noptions attempts:3')
  dns.first.otherwise = 'REFUSED'
  dns.second.records.set('A a.broken', 'SERVFAIL')
  expect(await dns.resolver.addressesOf('a')).toEqual(['127.0.0.2'])
  for (const { queries } of [dns.first, dns.second]) {
    expect(queries.filter((query) => query === 'A a.broken')).toHaveLength(3)
  }
  await expect(dns.resolver.addressesOf('a.broken.')).rejects.toThrow('failed (SERVFAIL)')
})

test('with rotate, lookups start with each server in turn', async () => {
  using dns = await twoServers('options rotate')
  dns.first.records.set('SRV _s.test', ['a.test:2'])
  const port = async () => (await dns.resolver.servicesOf('_s.test'))[0]?.port
  expect([await port(), await port(), await port()]).toEqual([2, 1, 2])
})

test('a truncated response is fetched over TCP', async () => {
  using server = await NameServer.startTruncating()
  const targets = Array.from({ length: 100 }, (_, index) => `member-${index}.test:2380`)
  server.records.set('SRV _s.test', targets)
  server.files.resolvConf = 'nameserver 127.0.0.1\noptions attempts:1'
  const resolver = new NameResolver(new FakeClock(), server.sources)
  expect(await resolver.servicesOf('_s.test')).toHaveLength(100)
})

test.each([
  ['# nameserver 10.0.0.1\n; nameserver 10.0.0.2\nnameserver', ['127.0.0.1', '::1']],
  ['\uFEFFnameserver\t10.0.0.1 # a\r\n  nameserver fe80::1%lo;b\r\n', ['10.0.0.1', 'fe80::1%lo']],
  [
    ['dns', '::1', '::2', '::3', '::4'].map((each) => `nameserver ${each}`).join('\n'),
    ['::1', '::2', '::3'],
  ],
])('the servers of resolv.conf %j are %j', (text, servers) => {
  expect(resolverSettings(text, 'host', {}).servers).toEqual(servers)
})

test('names that get no response delay no other name, and closing cancels them', async () => {
  using server = await NameServer.start()
  server.files.nameServiceSwitch = 'hosts: files dns myhostname'
  const resolver = new NameResolver(new FakeClock(), server.sources)
  const names = [...'abcdefgh'].map((name) => `${name}.test`)
  for (const name of names) server.records.set(`A ${name}`, 'silent')
  const silent = [...names, ...names].map((name) => resolver.addressesOf(name).catch((e) => e.code))
  server.records.set('A up.test', ['127.0.0.2'])
  expect(await resolver.addressesOf('up.test')).toEqual(['127.0.0.2'])
  expect(server.queries.filter((query) => query === 'A a.test')).toHaveLength(1)
  resolver.close()
  expect(new Set(await Promise.all(silent))).toEqual(new Set(['ECANCELLED']))
  expect(server.systemLookups).toEqual([])
})

test('the hosts file comes first, then the search domains', async () => {
  using server = await NameServer.start()
  server.files.hosts = '# 127.0.0.7 a\r\n::1 A\r\n127.0.0.3\tother a # b\r\nbad a'
  server.files.resolvConf = 'search one.test two.test'
  server.records.set('A a.one.test', ['127.0.0.4']).set('A b.two.test', ['127.0.0.5'])
  const resolver = new NameResolver(new FakeClock(), server.sources)
  expect(await resolver.addressesOf('a')).toEqual(['127.0.0.3', '::1'])
  expect(await resolver.addressesOf('b')).toEqual(['127.0.0.5'])
  expect(await resolver.addressesOf('localhost')).toEqual(['127.0.0.1', '::1'])
  await expect(resolver.addressesOf('b.')).rejects.toThrow('cannot resolve b.: no such name')
})

test('a slow result is kept for a retry, and then looked up again', async () => {
  using server = await NameServer.start()
  const clock = new FakeClock()
  const resolver = new NameResolver(clock, server.sources)
  server.records.set('A a.test', ['127.0.0.2']).set('AAAA a.test', 'silent')
  const slow = resolver.addressesOf('a.test')
  await untilAnswered(server, 'A a.test')
  await clock.advance(50)
  expect(await slow).toEqual(['127.0.0.2'])
  server.records.set('A a.test', ['127.0.0.3']).delete('AAAA a.test')
  await clock.advance(99)
  expect(await resolver.addressesOf('a.test')).toEqual(['127.0.0.2'])
  await clock.advance(1)
  expect(await resolver.addressesOf('a.test')).toEqual(['127.0.0.3'])
})

test.each([
  ['hosts: files dns', 'a.test', false],
  ['hosts: files mdns4_minimal [NOTFOUND=return] dns', 'a.test', false],
  ['hosts: files mdns4_minimal [NOTFOUND=return] dns', 'a.local', true],
  ['hosts:files dns myhostname', 'a.test', true],
])('with "%s", the system resolves %s if DNS does not: %s', async (line, host, isAsked) => {
  using server = await NameServer.start()
  server.files.nameServiceSwitch = `passwd: files systemd\n${line}`
  const found = new NameResolver(systemClock, server.sources).addressesOf(host).catch(() => [])
  expect(await found).toEqual(isAsked ? ['127.0.0.9'] : [])
})

test.each([
  ['', {}, 'a', ['a.lan', 'a']],
  ['search x y. ; z', {}, 'a.b', ['a.b', 'a.b.x', 'a.b.y']],
  ['search x\ndomain y\noptions ndots:5', {}, 'a.b', ['a.b.y', 'a.b']],
  ['search .', {}, 'a', ['a']],
  ['search x', { LOCALDOMAIN: 'y', RES_OPTIONS: 'ndots:0' }, 'a', ['a', 'a.y']],
])('the search order follows resolv.conf %j and %j', (text, environment, name, names) => {
  expect(searchNames(name, resolverSettings(text, 'host.lan', environment))).toEqual(names)
})
