import { expect, test } from 'vitest'
import { parseSocketUrl, serverNameOf } from '../../../src/base/network/socket-url.js'

test.each([
  ['unix://localhost:2380', 'localhost:2380', false, 'localhost'],
  ['unixs://127.0.0.1:2100112345', '127.0.0.1:2100112345', true, '127.0.0.1'],
  ['unixs://[::1]:1', '[::1]:1', true, '::1'],
  ['unix:peer.sock', 'peer.sock', false, 'localhost'],
  ['unix://run/peer.sock', 'run/peer.sock', false, 'localhost'],
  ['UNIXS:/run/m1:1', '/run/m1:1', true, 'm1'],
  ['unix:///run/peer.sock', '/run/peer.sock', false, 'localhost'],
])('%s is the socket %s', (text, path, isSecure, serverName) => {
  expect(parseSocketUrl(text)).toEqual({ text, path, isSecure })
  expect(serverNameOf({ text, path, isSecure })).toBe(serverName)
})

test.each(['unix:', 'unix://', 'unixs://', 'unix://a\nb', 'unix:\0a', 'unixx://a', 'http://a:1'])(
  '%j is not a socket URL',
  (text) => {
    expect(parseSocketUrl(text)).toBeUndefined()
  },
)
