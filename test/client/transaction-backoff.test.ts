import { expect, test } from 'vitest'
import { ProcessRef } from '../../src/base/time/process-ref.js'
import { textClient } from '../../src/client/index.js'
import { FakeClock, settled } from '../support/fake-clock.js'

test('200 transactions on one key commit within half of the default attempts', async () => {
  const roundTripMs = 50
  const clock = new FakeClock()
  let modRevision = 1
  let commits = 0
  const calls = {
    async range({ key }) {
      const kvs = [{ key, value: Buffer.alloc(0), modRevision }]
      await new Promise((resolve) => clock.schedule(roundTripMs, resolve))
      return { kvs }
    },
    async txn({ compare }) {
      const succeeded = compare[0].modRevision === modRevision
      if (succeeded) modRevision++
      return { succeeded }
    },
  }
  const client = textClient({ calls, clock, processRef: new ProcessRef() })
  const rewrite = async (tx) => tx.put('key', await tx.get('key'))
  let running = 200
  for (let index = 0; index < 200; index++) {
    void client
      .transact(rewrite, { maxAttempts: 50 })
      .then(
        () => commits++,
        () => {},
      )
      .finally(() => running--)
  }
  while (running > 0) {
    await settled()
    await clock.advance(roundTripMs)
  }
  expect(commits).toBe(200)
})
