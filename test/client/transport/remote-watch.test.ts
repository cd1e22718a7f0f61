import { expect, test, vi } from 'vitest'
import { RemoteWatch } from '../../../src/client/transport/remote-watch.js'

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

test('a listener that is up to 16 MiB behind keeps its watch running', () => {
  const { watch, host, put } = createWatch()
  for (let revision = 11; revision <= 27; revision++) put(revision)
  watch.drained()
  expect([host.suspend.mock.calls, host.start.mock.calls]).toEqual([[], []])
})

test('what a listener has read does not count, even if it never catches up', () => {
  const { host, listener, put } = createWatch()
  listener.unreadBytes = 2 * mebibyte
  for (let revision = 11; revision <= 100; revision++) put(revision)
  expect(host.suspend).not.toHaveBeenCalled()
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
