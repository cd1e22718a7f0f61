import { expect, test } from 'vitest'
import { RequestBody } from '../../../../src/net/rpc/requests/request-body.js'
import { bodyOpener, tinyBodyBudget } from '../../../support/tiny-body-budget.js'

function setUp() {
  const { budget, clock } = tinyBodyBudget(100, 100)
  const events: string[] = []
  const peers = new Map(
    [...'abcx'].map((name) => [name, { address: name, certificate: undefined }]),
  )
  /** The first letter names the client, and `x` is not authenticated. */
  const open = (name: string, bufferedBytes: number) => {
    const client = name.slice(0, 1)
    const body = new RequestBody(budget, {
      peer: peers.get(client) ?? expect.unreachable(),
      client: client === 'x' ? undefined : client,
      onAdmitted: () => void events.push(name),
      onDropped: () => void events.push(`dropped ${name}`),
    })
    body.admit(100, false)
    body.setBuffered(bufferedBytes)
    return body
  }
  return { budget, clock, events, open }
}

test('clients take turns, and closing at any moment frees the memory', async () => {
  const { budget, clock, events, open } = setUp()
  const bodies = new Map(['a1', 'a2', 'a3', 'a4', 'b1'].map((name) => [name, open(name, 10)]))
  // a2 is closed after it was granted memory, but before it has heard of that.
  for (const names of [['a1', 'a2'], ['b1'], ['a4', 'a3']]) {
    for (const name of names) bodies.get(name)?.close()
    await clock.advance(1)
  }
  expect(events).toEqual(['b1', 'a3'])
  expect(budget.usedBytes).toBe(0)
})

test('a running request keeps its memory for up to 10 s', async () => {
  const { clock, events, open } = setUp()
  open('a', 0).run(100)
  open('b', 10)
  await clock.advance(10_000)
  expect(events).toEqual([])
  await clock.advance(300)
  expect(events).toEqual(['b'])
})

test('a stalled sender gets 5 s if its message would not fit without a reservation', async () => {
  const { clock, events, open } = setUp()
  open('a', 30)
  open('b', 10)
  await clock.advance(4900)
  expect(events).toEqual([])
  await clock.advance(300)
  expect(events).toEqual(['b'])
})

test('at the bound, unauthenticated, stalled and then the heaviest senders are dropped', async () => {
  const { clock, events, open } = setUp()
  open('a', 30)
  open('b1', 0)
  await clock.advance(600)
  open('x', 30)
  for (const name of ['b2', 'b3', 'b4', 'c']) open(name, 30)
  expect(events).toEqual(['b1', 'dropped x', 'dropped a', 'dropped b4'])
})

test("a watch of a connection's uploads ignores those that begin later", () => {
  const { budget } = tinyBodyBudget(1000)
  const sender = { peer: { address: 'a' } }
  const open = () => bodyOpener(budget, 'a')(sender, {})
  const earlier = open()
  earlier.admit(100, false)
  const isUploading = budget.watchUploads(sender.peer)
  open().admit(100, false)
  expect(isUploading()).toBe(true)
  earlier.run(100)
  expect(isUploading()).toBe(false)
})
