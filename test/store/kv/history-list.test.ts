import { expect, onTestFinished, test, vi } from 'vitest'
import { KeyValueState } from '../../../src/store/mvcc/index.js'
import { bytes, putOp } from '../../support/requests.js'
import { StoreFixture } from '../../support/store-fixture.js'

test.each([
  { perRevision: 100, revisions: 40, limit: 1000 },
  { perRevision: 100, revisions: 20, limit: 500 },
  { perRevision: 1, revisions: 300, limit: 100 },
])(
  'pages of $limit read each change about once, with $perRevision per revision',
  async ({ perRevision, revisions, limit }) => {
    const fixture = await StoreFixture.create('memory')
    onTestFinished(() => fixture.dispose())
    const { store } = fixture
    const success = Array.from({ length: perRevision }, (_, at) => putOp(`app/${at}`, ''))
    await Promise.all(Array.from({ length: revisions }, () => store.txn({ success })))

    let visited = 0
    const { scan } = KeyValueState.prototype
    const spy = vi.spyOn(KeyValueState.prototype, 'scan')
    onTestFinished(() => spy.mockRestore())
    spy.mockImplementation(function (this: KeyValueState, request, turns) {
      const visit: typeof request.visit = (...change) => ++visited > 0 && request.visit(...change)
      return scan.call(this, { ...request, visit }, turns)
    })

    let listed = 0
    let before = 0
    do {
      const page = await store.history.list({
        key: bytes('app/'),
        rangeEnd: bytes('app0'),
        limit,
        before,
      })
      listed += page.events.length
      before = page.nextBefore
    } while (before > 0)
    expect(listed).toBe(perRevision * revisions)
    expect(visited).toBeLessThanOrEqual(1.1 * listed)
  },
)

test('crosses the revisions of other keys in few scans, and misses no change behind them', async () => {
  const fixture = await StoreFixture.create('memory')
  onTestFinished(() => fixture.dispose())
  const { store } = fixture
  const write = (prefix: string, revisions: number, perRevision: number) => {
    const success = Array.from({ length: perRevision }, (_, at) => putOp(`${prefix}${at}`, ''))
    return Promise.all(Array.from({ length: revisions }, () => store.txn({ success })))
  }
  await write('app/', 15, 100)
  await write('other/', 1100, 1)
  await write('new/', 1, 1)
  const spy = vi.spyOn(KeyValueState.prototype, 'scan')
  onTestFinished(() => spy.mockRestore())

  const recent = await store.history.list({ key: bytes('new/'), rangeEnd: bytes('new0') })
  expect(recent.events).toHaveLength(1)
  expect(spy.mock.calls.length).toBeLessThanOrEqual(3)

  const revisions: number[] = []
  let before = 0
  do {
    const range = { key: bytes('app/'), rangeEnd: bytes('app0') }
    const page = await store.history.list({ ...range, limit: 1000, before })
    revisions.push(...page.events.map(({ kv }) => kv.modRevision))
    before = page.nextBefore
  } while (before > 0)
  expect(revisions).toEqual(Array.from({ length: 1500 }, (_, at) => 16 - Math.floor(at / 100)))
})
