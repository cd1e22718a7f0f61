import { expect, test } from 'vitest'
import { parsePeerUrl } from '../../../src/consensus/peers/peer-network.js'

test('a peer URL can have an IPv6 zone', () => {
  expect(parsePeerUrl('https://[fe80::1%25eth0]:2380')).toEqual({
    host: 'fe80::1%eth0',
    port: 2380,
    isSecure: true,
  })
})
