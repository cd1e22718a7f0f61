import { expect, test } from 'vitest'
import { Compare, RangeRequest, RequestOp } from '../../src/wire/index.js'
import { backgroundErrorLogger } from '../support/listening-logger.js'
import { openMemberStore } from '../support/member-store.js'
import { bytes, rejection, txnOp } from '../support/requests.js'

const key = bytes('k')
const reading = (serializable: boolean) =>
  RequestOp.create({ requestRange: RangeRequest.create({ key, serializable }) })

/** Opens one member of a two-member cluster. */
function openWithoutLeader() {
  return openMemberStore(
    { logger: backgroundErrorLogger((what) => expect.unreachable(what)) },
    { initialVoters: [7n, 8n], requestTimeoutMs: 200 },
  )
}

test('without a leader, only serializable requests are served', async () => {
  const store = await openWithoutLeader()
  try {
    expect((await store.range({ key, serializable: true })).header?.revision).toBe(1)
    for await (const { count } of store.rangeStream({ key, serializable: true })) {
      expect(count).toBe(0)
    }
    const local = await store.txn({ success: [reading(true)], failure: [reading(true)] })
    expect(local.responses[0]?.responseRange?.count).toBe(0)

    expect(await rejection(store.range({ key }))).toBe('request-timed-out')
    expect(await rejection(store.txn({ success: [reading(false)] }))).toBe('request-timed-out')
    expect(await rejection(store.txn({}))).toBe('request-timed-out')
    const compare = [Compare.create({ key })]
    expect(await rejection(store.txn({ compare }))).toBe('request-timed-out')
    const mixed = store.txn({ success: [reading(true)], failure: [reading(false)] })
    expect(await rejection(mixed)).toBe('request-timed-out')
    expect(await rejection(store.txn({ success: [txnOp({ success: [reading(true)] })] }))).toBe(
      'no-leader',
    )
    expect(await rejection(store.put({ key }))).toBe('no-leader')
  } finally {
    await store.close()
  }
})
