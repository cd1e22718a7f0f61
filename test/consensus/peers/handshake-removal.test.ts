import { expect, test } from 'vitest'
import { identifyCaller, removedAndMisdirected } from '../../../src/consensus/peers/handshake.js'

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
    const message = isRemoved ? removedAndMisdirected : expect.not.stringContaining('removed')
    expect(identify).toThrow(expect.objectContaining({ code: 'member-mismatch', message }))
  },
)
