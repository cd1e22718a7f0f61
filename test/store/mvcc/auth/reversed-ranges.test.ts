import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { PermissionTree } from '../../../../src/store/mvcc/auth/permission-tree.js'
import { RangeRequest, RequestOp } from '../../../../src/wire/index.js'
import { bytes, putOp, rejection } from '../../../support/requests.js'
import { StoreFixture } from '../../../support/store-fixture.js'
import { grant, logIn, turnOnAuth } from '../../../support/users.js'

const letters = [...'abcdefghij']
const reversedRanges = letters.flatMap((start, at) =>
  letters.slice(0, at).map((end) => ({ start, end })),
)

/**
 * Recorded from the interval tree of etcd 3.7.1. Each line has permissions in insertion order (`a`: one key, `ac`: a range,
 * `a*`: from a key on), then 1 or 0 for whether each of `reversedRanges` is permitted.
 */
const recorded = readFileSync(new URL('reversed-ranges.txt', import.meta.url), 'utf8')
  .trim()
  .split('\n')

test('reversed ranges are permitted exactly where etcd permits them', () => {
  const results = recorded.map((line) => {
    const [permissions] = line.split(' ')
    const ranges = permissions
      .split(',')
      .map(([start, end = `${start}\0`]) => ({ start, end: end === '*' ? undefined : end }))
    const tree = new PermissionTree(ranges)
    return `${permissions} ${reversedRanges.map((range) => Number(tree.permits(range))).join('')}`
  })
  expect(results).toEqual(recorded)
})

test('a denied reversed range rejects reads, deletes and the whole transaction', async () => {
  const fixture = await StoreFixture.create('volatile memory')
  try {
    const { store } = fixture
    await turnOnAuth(store)
    await grant(store, 'a', 'd', 'e')
    const caller = await logIn(store, 'ann', 'hers')
    const reversed = { key: bytes('d'), rangeEnd: bytes('c') }
    const read = RequestOp.create({ requestRange: RangeRequest.create(reversed) })
    const requests = (value: string) => [
      () => store.range(reversed, { caller }),
      () => store.deleteRange(reversed, { caller }),
      () => store.txn({ success: [read, putOp('a', value)] }, { caller }),
    ]
    for (const request of requests('permitted')) await request()

    await grant(store, 'a', 'c')
    for (const request of requests('denied'))
      expect(await rejection(request())).toBe('permission-denied')
    expect((await store.range({ key: bytes('a') })).kvs[0].value).toEqual(bytes('permitted'))
  } finally {
    await fixture.dispose()
  }
})
