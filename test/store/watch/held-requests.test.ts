import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { WatchResponse } from '../../../src/wire/index.js'
import { settled } from '../../support/fake-clock.js'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

/** A stream that may read `open`, on a member that catches up when the test says so. */
function laggingStream() {
  const setup = new WatchSetup()
  const readable = new Set(['open'])
  const rounds: (() => void)[] = []
  const seen: string[] = []
  const stream = setup.hub.open(
    { send: (response) => seen.push(summary(response)) > 0 },
    ({ key }) => {
      if (!readable.has(key.toString())) throw new MetastoreError('permission-denied')
    },
    undefined,
    () => new Promise((resolve) => rounds.push(resolve)),
  )
  const create = (key: string) => stream.create(watchRequest({ key }))
  const catchUp = async () => {
    for (const finish of rounds.splice(0).reverse()) finish()
    await settled()
  }
  return { setup, readable, rounds, seen, stream, create, catchUp }
}

function summary({ created, canceled, watchId, events, header }: WatchResponse): string {
  if (created) return canceled ? 'denied' : `created ${watchId} at ${header.revision}`
  if (canceled) return `canceled ${watchId}`
  return events.length === 0 ? 'progress' : events.map(({ kv }) => `${kv.key}=${kv.value}`).join()
}

test('a permitted watch starts without catching up', () => {
  const { create, seen, rounds } = laggingStream()
  create('open')
  expect([seen, rounds]).toEqual([['created 0 at 1'], []])
})

describe('while a denied watch waits for the member to catch up', () => {
  test('a grant permits it', async () => {
    const { create, seen, readable, catchUp } = laggingStream()
    create('new')
    readable.add('new')
    await catchUp()
    expect(seen).toEqual(['created 0 at 1'])
  })

  test('later requests keep their order', async () => {
    const { create, seen, stream, catchUp } = laggingStream()
    create('secret')
    create('open')
    stream.requestProgress()
    create('secret')
    stream.cancel(0n)
    await settled()
    expect(seen).toEqual([])
    await catchUp()
    expect(seen).toEqual(['denied', 'created 0 at 1', 'progress', 'denied', 'canceled 0'])
    create('open')
    expect(seen.at(-1)).toBe('created 1 at 1')
  })

  test('running watches continue, and a later one misses no event', async () => {
    const { setup, create, seen, catchUp } = laggingStream()
    create('open')
    create('secret')
    create('open')
    setup.put('open', '1')
    await settled()
    expect(seen.splice(0)).toEqual(['created 0 at 1', 'open=1'])
    await catchUp()
    expect(seen).toEqual(['denied', 'created 1 at 1', 'open=1'])
  })

  test('a compaction does not cancel a watch without a start revision', async () => {
    const { setup, create, seen, readable, catchUp } = laggingStream()
    create('new')
    for (const value of ['1', '2', '3']) setup.put('new', value)
    setup.history.compact(3)
    readable.add('new')
    await catchUp()
    expect(seen).toEqual(['created 0 at 3', 'new=3'])
  })

  test('a revocation denies a later watch', async () => {
    const { create, seen, readable, catchUp } = laggingStream()
    create('secret')
    create('open')
    readable.clear()
    await catchUp()
    expect(seen).toEqual(['denied', 'denied'])
  })

  test('closing the stream leaves no watch behind', async () => {
    const { setup, create, seen, stream, catchUp } = laggingStream()
    create('secret')
    create('open')
    stream.close()
    await catchUp()
    expect([seen, setup.hub.watcherCount]).toEqual([[], 0])
  })

  test.each([
    [1024, 1],
    [2, 512 * 1024],
  ])('the reader waits after %i requests with keys of %i bytes', async (count, bytes) => {
    const { create, seen, stream, catchUp } = laggingStream()
    for (let sent = 0; sent < count; sent++) {
      expect(stream.backlog).toBeUndefined()
      create('k'.repeat(bytes))
    }
    const served = stream.backlog.then(() => seen.length)
    await catchUp()
    expect([await served, stream.backlog]).toEqual([count, undefined])
  })
})
