import { expect, test } from 'vitest'
import { connectionOf } from '../../src/base/budgets/fair-queue.js'
import { MetastoreError } from '../../src/base/errors/errors.js'
import { ApplyTurns } from '../../src/store/apply-turns.js'
import { FakeClock, settled } from '../support/fake-clock.js'

function start() {
  const clock = new FakeClock()
  const node = { lastIndex: 0 }
  const turns = new ApplyTurns({ clock, node, requestBytes: 4 * 1024 * 1024 })
  /** The writes in the log, by client. */
  const log: { client: string; applied: PromiseWithResolvers<void> }[] = []
  const errors: string[] = []
  function send(client: string, durationMs: number, sizeBytes = 100): void {
    const propose = () => {
      const applied = Promise.withResolvers<void>()
      node.lastIndex++
      log.push({ client, applied })
      return applied.promise
    }
    turns
      .run({ durationMs, options: { client }, sizeBytes: () => sizeBytes, propose })
      .catch(({ code }) => errors.push(code))
  }
  async function applyFirst(afterMs = 0): Promise<string | undefined> {
    await clock.advance(afterMs)
    const entry = log.shift()
    entry?.applied.resolve()
    await settled()
    return entry?.client
  }
  return { clock, node, turns, log, errors, send, applyFirst }
}

test('short writes share the log up to 100 ms, beside one long write', () => {
  const { log, send } = start()
  for (const client of ['a', 'b']) send(client, 500)
  for (const client of ['c', 'd', 'e']) send(client, 50)
  expect(log.map(({ client }) => client)).toEqual(['a', 'c', 'd'])
})

test("a user's connections share one turn", async () => {
  const { send, applyFirst } = start()
  for (let at = 0; at < 20; at++) send(connectionOf('noisy', `${at}`), 500)
  send('quiet', 600)
  expect([await applyFirst(), await applyFirst(), await applyFirst()]).toContain('quiet')
})

test('a long write is followed by a rest only if it has held up others', async () => {
  const { clock, node, log, send, applyFirst } = start()
  for (let at = 0; at < 3; at++) send('a', 500)
  await applyFirst(300)
  expect(log).toHaveLength(1)
  node.lastIndex++
  await applyFirst(300)
  await clock.advance(299)
  expect(log).toHaveLength(0)
  await clock.advance(1)
  expect(log).toHaveLength(1)
})

test("waiting writes cannot take all request memory, or another user's place", async () => {
  const { errors, send } = start()
  for (let at = 0; at < 4; at++) send(connectionOf('noisy', `${at}`), 500, 500_000)
  send('quiet', 500, 500_000)
  await settled()
  expect(errors).toEqual(['too-many-requests'])
})

test('waiting writes fail together without a leader, and on closing', async () => {
  const { turns, log, errors, send } = start()
  for (let at = 0; at < 3; at++) send('a', 500)
  log.shift()?.applied.reject(new MetastoreError('no-leader'))
  await settled()
  for (let at = 0; at < 2; at++) send('a', 500)
  turns.close()
  await settled()
  expect(errors).toEqual(['no-leader', 'no-leader', 'no-leader', 'server-stopped'])
})
