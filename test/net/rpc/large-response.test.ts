import { expect, test } from 'vitest'
import { LargeResponse } from '../../../src/net/rpc/large-response.js'
import { serveMember } from '../../support/served-member.js'

test('an evicted response keeps no segment between its two passes', async () => {
  await using served = await serveMember('--listen-client-urls', 'http://127.0.0.1:0')
  const segments = [...'abc'].map((text) => ({
    sizeBytes: 1,
    bytes: Buffer.from(text),
    reload: async () => Buffer.from(text),
  }))
  const sent: string[] = []
  let unsentBytes = Number.POSITIVE_INFINITY
  await new Promise<void>((end, reset) => {
    const response = new LargeResponse(
      served.member.store.budget.responses,
      { segments, source: { pin: () => true, unpin() {} } },
      {
        client: 'reader',
        converts: true,
        unsentBytes: () => unsentBytes,
        send: (chunk) => sent.push(`${chunk} ${segments.filter(({ bytes }) => bytes).length}`),
        end,
        reset,
      },
    )
    response.start(segments.length)
    response.evict()
    unsentBytes = 0
    response.onSent(0)
  })
  expect(sent).toEqual([...'abcabc'].map((text) => `${text} 0`))
})
