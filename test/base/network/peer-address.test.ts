import { expect, test } from 'vitest'
import { isListedAs } from '../../../src/base/network/peer-address.js'

const member = (name: string, ...peerUrls: string[]) => ({ name, peerUrls })
const urlsAt = (hosts: string) => hosts.split(' ').map((host) => `http://${host}:2380`)

test.each([
  ...urlsAt('localhost LocalHost localhost. db.localhost localhost.localdomain ip6-localhost'),
  ...urlsAt('127.0.0.1 127.8.9.10 127.1 2130706433 0x7f.0.0.1 0.0.0.0 0'),
  ...urlsAt('[::1] [0:0:0:0:0:0:0:1] [::1%25lo] [::ffff:127.0.0.1] [::] [::0] [::ffff:0.0.0.0]'),
  'https://localhost:0',
  'http://:2380',
  'unix://peer:2380',
  'unixs:///run/peer',
])('%s identifies a member only with its name', (url) => {
  expect(isListedAs(member('shop', url), member('shop', url))).toBe(true)
  expect(isListedAs(member('shop', url), member('blog', url))).toBe(false)
})

test.each(urlsAt('10.0.0.1 a localhost.example.com mylocalhost 127.example.com [fd00::1] [::11]'))(
  '%s identifies a member under any name',
  (url) => {
    expect(isListedAs(member('shop', url), member('blog', url))).toBe(true)
  },
)

test('a local URL beside others does not join two members', () => {
  const [local, one, other] = urlsAt('localhost 10.0.0.1 10.0.0.2')
  expect(isListedAs(member('shop', local, one), member('blog', local, other))).toBe(false)
  expect(isListedAs(member('shop', local, one), member('blog', local, one))).toBe(true)
})
