import { afterAll, beforeAll, expect, test } from 'vitest'
import { asProgram } from '../../../src/base/caller.js'
import { systemClock } from '../../../src/base/time/clock.js'
import { PutRequest, RangeRequest, SortOrder, SortTarget } from '../../../src/wire/index.js'
import { openMemberStore } from '../../support/member-store.js'
import { bytes } from '../../support/requests.js'

const range = { key: bytes('k'), rangeEnd: bytes('l') }
const keyCount = 4000
let store: Awaited<ReturnType<typeof openMemberStore>>

beforeAll(async () => {
  // Each reading takes a millisecond, so slices cost the same however busy the machine is.
  let countedMs: number | undefined
  const clock = {
    ...systemClock,
    nowMs: () => (countedMs === undefined ? systemClock.nowMs() : countedMs++),
  }
  store = await openMemberStore({ clock })
  await store.untilElected()
  for (let from = 0; from < keyCount; from += 100) {
    const success = Array.from({ length: 100 }, (_, at) => ({
      requestPut: PutRequest.create({ key: bytes(`k${from + at}`) }),
    }))
    await store.txn({ success })
  }
  countedMs = systemClock.nowMs()
})
afterAll(() => store.close())

const sorted = { ...range, sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 1 }
const scans = {
  range: (options) => store.range(range, options),
  'sorted range': (options) => store.range(sorted, options),
  transaction: (options) =>
    store.txn({ success: [{ requestRange: RangeRequest.create(range) }] }, options),
  diff: (options) => store.history.diff({ ...range, fromRevision: 1 }, options),
  history: (options) => store.history.list({ ...range, deletionsOnly: true }, options),
  stream: async (options) => {
    for await (const _ of store.rangeStream(range, options));
  },
}

test.each(Object.keys(scans))('one client with many at once delays no other: %s', async (kind) => {
  const finished: string[] = []
  const scan = (client: string) =>
    scans[kind]({ ...asProgram, client }).then(() => finished.push(client))
  await Promise.all([...Array.from({ length: 12 }, () => scan('noisy')), scan('quiet')])
  expect(finished.indexOf('quiet')).toBeLessThan(6)
})
