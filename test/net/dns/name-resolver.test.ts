import { expect, test } from 'vitest'
import { systemClock } from '../../../src/base/clock.js'
import { NameResolver } from '../../../src/net/dns/index.js'
import { resolverSettings, searchNames } from '../../../src/net/dns/system-files.js'
import { FakeClock } from '../../support/fake-clock.js'
import { waitFor } from '../../support/wait-for.js'
import { NameServer } from './name-server.js'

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
  await waitFor('the IPv4 address has arrived', () => clock.timerCount > 0)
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
