import { expect, test, vi } from 'vitest'
import { RemoteWatch } from '../../src/client/transport/remote-watch.js'

const mebibyte = 1024 * 1024

/** A watch that was created at revision 10, with a listener that is full until told otherwise. */
function createWatch() {
  const host = { start: vi.fn(), suspend: vi.fn(), requestProgress: vi.fn(), remove: vi.fn() }
  const listener = { send: vi.fn(() => true), ended: vi.fn() }
  const watch = new RemoteWatch(host, listener, () => {})
  watch.create({})
  watch.receive({ created: true, events: [], header: { revision: 10 } }, 0)
  host.start.mockClear()
  listener.send.mockClear().mockReturnValue(false)
  const put = (modRevision) => watch.receive({ events: [{ kv: { modRevision } }] }, mebibyte)
  return { watch, host, listener, put }
}

test('a full listener gets a bounded amount, and the rest is requested once it has drained', () => {
  const { watch, host, listener, put } = createWatch()
  for (let revision = 11; revision <= 100; revision++) put(revision)
  watch.receive({ events: [], header: { revision: 200 } }, 10)
  expect(host.suspend).toHaveBeenCalled()
  expect(listener.send).toHaveBeenCalledTimes(18)
  watch.drained()
  expect([host.start.mock.calls.length, watch.request.startRevision]).toEqual([1, 29])
})

test('a short burst does not suspend the watch', () => {
  const { watch, host, put } = createWatch()
  for (const revision of [11, 12, 13]) put(revision)
  watch.drained()
  expect([host.suspend.mock.calls, host.start.mock.calls]).toEqual([[], []])
})

test('a suspended watch resumes when its listener accepts a response in flight', () => {
  const { host, listener, put } = createWatch()
  for (let revision = 11; revision <= 17; revision++) put(revision)
  listener.send.mockReturnValue(true)
  put(18)
  expect(host.start).toHaveBeenCalledOnce()
})

test('only progress that is addressed to the watch moves its position, and never back', () => {
  const { watch } = createWatch()
  watch.receiveProgress({ events: [], header: { revision: 50 } })
  watch.receive({ created: true, events: [], header: { revision: 50 } }, 0)
  watch.receive({ events: [], header: { revision: 5 } }, 0)
  expect(watch.request.startRevision).toBe(11)
  watch.receive({ events: [], header: { revision: 20 } }, 0)
  expect(watch.request.startRevision).toBe(21)
})
