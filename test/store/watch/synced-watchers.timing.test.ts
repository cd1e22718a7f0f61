import { expect, test } from 'vitest'
import { WatchHub } from '../../../src/store/watch/watch-hub.js'
import type { WatchSink } from '../../../src/store/watch/watch-stream.js'
import type { WatchResponse } from '../../../src/wire/index.js'
import { FakeClock, settled } from '../../support/fake-clock.js'
import { watchRequest } from '../../support/requests.js'
import { ModelHistory } from './model-history.js'

/** Only counts responses, so that the test measures the hub alone. */
class CountingSink implements WatchSink {
  static events = 0

  send(response: WatchResponse): boolean {
    CountingSink.events += response.events.length
    return true
  }
}

test('fan-out to 1,000 watchers has a low per-watcher cost', async () => {
  const history = new ModelHistory()
  const header = { clusterId: 1n, memberId: 1n, revision: 0, raftTerm: 1 }
  const hub = new WatchHub({
    history,
    clock: new FakeClock(),
    header: () => header,
    progressIntervalMs: 600_000,
    nextTurn: settled,
  })
  for (let count = 0; count < 1000; count++) hub.open(new CountingSink()).create(watchRequest({}))
  const batches = Array.from({ length: 500 }, (_, value) =>
    history.change({ put: 'a', value: `${value}` }),
  )
  const startMs = performance.now()
  for (const batch of batches) if (batch !== undefined) hub.publish(batch)
  while (CountingSink.events < 500_000) await settled()
  const eachUs = ((performance.now() - startMs) * 1000) / CountingSink.events
  expect(CountingSink.events).toBe(500_000)
  // The bound allows for a busy machine.
  expect(eachUs).toBeLessThan(2)
})
