import { expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { identifyCaller } from '../../../src/consensus/peers/handshake.js'
import { TestPeer } from './test-peer.js'

test.each([true, false])(
  'a caller of another member learns whether it was removed (%s)',
  (isRemoved) => {
    const metadata = {
      'metastore-cluster-id': '1',
      'metastore-from-member': '2',
      'metastore-to-member': '3',
    }
    const context = { metadata: (key: string) => metadata[key]?.padStart(16, '0') }
    const identify = () =>
      identifyCaller(context, { clusterId: 1n, memberId: 4n }, { isRemoved: () => isRemoved })
    const message = isRemoved
      ? expect.stringContaining('removed')
      : expect.not.stringContaining('removed')
    expect(identify).toThrow(expect.objectContaining({ code: 'member-mismatch', message }))
  },
)

test.each([
  ['a field', 'reworded', { isCallerRemoved: true }],
  ['the text of 0.11.0', 'another member has this address, and the caller was removed', undefined],
])('a misdirected caller learns of its removal from %s', async (_, message, fields) => {
  const isRemoved = () => {
    throw new MetastoreError('member-mismatch', message, { fields })
  }
  await using stranger = await TestPeer.start({ id: 4n, network: { isRemoved } })
  const { promise, resolve } = Promise.withResolvers()
  const network = { onRemoved: (...report) => resolve(report) }
  await using _caller = await TestPeer.start({
    id: 2n,
    peers: new Map([[3n, [stranger.url]]]),
    network,
  })
  expect(await promise).toEqual([3n, true])
})
