import { expect, test, vi } from 'vitest'
import { watchRequest } from '../../support/requests.js'
import { WatchSetup } from './watch-setup.js'

async function caughtUp({ hub }: WatchSetup): Promise<void> {
  while (hub.unsyncedCount > 0) await Promise.resolve()
}

test('watchers of single keys stop reading history after their last event', async () => {
  const setup = new WatchSetup()
  for (const key of ['a', 'b']) setup.put(key, 'old')
  for (let count = 0; count < 2000; count++) setup.put('other', '')
  const { sink, stream } = setup.open()
  const send = vi.spyOn(sink, 'send')
  for (const key of ['a', 'b', 'c']) stream.create(watchRequest({ key, startRevision: 2 }))
  await caughtUp(setup)
  expect(setup.history.reads).toHaveLength(1)
  setup.put('c', 'new')
  const events = send.mock.calls.flatMap(([response]) => response.events)
  expect(events.map(({ kv }) => `${kv.key}=${kv.value}`)).toEqual(['a=old', 'b=old', 'c=new'])
})

test('a watcher reads on to a distant change of its key, which it looks up once', async () => {
  const setup = new WatchSetup()
  for (let count = 0; count < 2000; count++) setup.put('other', '')
  setup.put('a', 'late')
  const lastChange = vi.spyOn(setup.history, 'lastChange')
  const { sink, stream } = setup.open()
  const send = vi.spyOn(sink, 'send')
  stream.create(watchRequest({ key: 'a', startRevision: 2 }))
  await caughtUp(setup)
  expect(send.mock.calls.flatMap(([response]) => response.events)).toHaveLength(1)
  expect(lastChange).toHaveBeenCalledOnce()
})
