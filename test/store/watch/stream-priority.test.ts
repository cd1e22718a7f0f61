import { expect, test } from 'vitest'
import { settled } from '../../support/fake-clock.js'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

/** A stream that is full after every response with events, each of which holds one revision. */
function slowStream() {
  const setup = new WatchSetup({ responseBytes: 1 })
  const received: string[] = []
  const stream = setup.hub.open({
    send({ events, created }) {
      if (!created) received.push(events[0]?.kv.key.toString() ?? 'progress')
      return events.length === 0
    },
  })
  return {
    stream,
    revision: () => setup.history.revision,
    watch: (key: string, startRevision = 0) => stream.create(watchRequest({ key, startRevision })),
    put(key: string, count = 1, value = '') {
      for (let at = 0; at < count; at++) setup.put(key, value)
    },
    /** Drains the stream `count` times, and returns the key of each new response. */
    async read(count: number) {
      await settled()
      received.length = 0
      for (let at = 0; at < count; at++) {
        stream.drained()
        stream.requestProgress()
        await settled()
      }
      return [...received]
    },
  }
}

test('up-to-date watches go ahead of any number of replays', async () => {
  const { put, watch, read, revision } = slowStream()
  put('old', 200)
  for (let start = 2; start < 50; start += 5) watch('old', start)
  watch('flag')
  await read(3)
  put('flag')
  put('unwatched', 1000)
  put('flag')
  expect(await read(3)).toEqual(['flag', 'flag', 'old'])
  put('recent')
  watch('recent', revision())
  expect(await read(2)).toEqual(['recent', 'old'])
})

test('a watch that cannot keep up loses its priority, but no events', async () => {
  const { put, watch, read } = slowStream()
  watch('busy')
  watch('flag')
  put('busy', 8, 'x'.repeat(400_000))
  await read(3)
  put('flag', 2)
  expect(await read(7)).toEqual(['flag', 'flag', 'busy', 'busy', 'busy', 'busy', 'progress'])
})

test('up-to-date watches do not starve a replay', async () => {
  const { put, watch, read } = slowStream()
  put('old', 200)
  watch('old', 2)
  watch('busy')
  put('busy', 100)
  expect((await read(70)).filter((key) => key === 'old')).toHaveLength(2)
})

test('a short replay does not wait for the end of a long one', async () => {
  const { put, watch, read, revision } = slowStream()
  put('old', 1000)
  put('newer', 200)
  watch('old', 2)
  await settled()
  watch('newer', revision() - 150)
  expect(await read(3)).toContain('newer')
})

test('a replay continues when the watch ahead of it is canceled', async () => {
  const { put, watch, read, stream } = slowStream()
  put('old', 200)
  watch('flag')
  watch('old', 2)
  put('flag', 2)
  stream.cancel(0n)
  expect(await read(1)).toEqual(['old'])
})
