import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { OwnWrites } from '../../../src/client/operations/own-writes.js'
import { start } from './scripted-mirror.js'

const conflict =
  /^incomplete: (another client has written|the destination has lost) a\/.*again with --overwrite/
const many = (value?: string) =>
  Object.fromEntries(Array.from({ length: 130 }, (_, at) => [`a/x${at}`, value]))

/** Lets another client write right before the mirror's write with this number. */
function interleave(destination, changes, number = 1) {
  const txn = destination.txn.bind(destination)
  let writes = 0
  destination.txn = (request, options) => {
    if (!request.success[0].requestRange && ++writes === number) destination.write(changes)
    return txn(request, options)
  }
}

describe.each([
  ['changes an edited key', { 'a/1': 'own' }, { 'a/1': 'new' }],
  ['deletes an edited key', { 'a/1': 'own' }, { 'a/1': undefined }],
  ['changes a deleted key', { 'a/1': undefined }, { 'a/1': 'new' }],
  ['creates the same key', { 'a/2': 'own' }, { 'a/2': 'new' }],
  ['deletes a range with an edited key', { 'a/x7': 'own' }, many()],
])('if the source %s', (_name, own, changes) => {
  const prepare = (source) => source.write(many('x'))

  test.each(['long before', 'right before'])('a write %s stops the mirror', async (when) => {
    const { source, destination, clock, log, ended } = await start(prepare)
    const expected = { ...destination.contents, ...own }
    if (when === 'long before') destination.write(own)
    source.write({ 'a/later': 'x' })
    await clock.advance(3000)
    if (when === 'right before') interleave(destination, own)
    source.write(changes)
    await clock.advance(3000)
    expect(destination.contents).toEqual({ ...expected, 'a/later': 'x' })
    expect(log.at(-1)).toMatch(conflict)
    expect((await ended).code).toBe('cluster-mismatch')
  })

  test('--overwrite-once replaces earlier keys, and spares a later write', async () => {
    const resume = (source, destination) => {
      prepare(source)
      destination.write(many('x'))
      destination.write({ 'a/1': 'stale', 'a/gone': 'x' })
    }
    const { source, destination, clock, log, expectCaughtUp } = await start(resume, false, true)
    source.write({ 'a/x3': 'new' })
    await clock.advance(3000)
    expectCaughtUp()
    const expected = { ...destination.contents, ...own }
    destination.write(own)
    source.write(changes)
    await clock.advance(3000)
    expect([destination.contents, log.at(-1)]).toEqual([expected, expect.stringMatching(conflict)])
  })

  test('--overwrite follows it', async () => {
    const { source, destination, clock, expectCaughtUp } = await start(prepare, true)
    interleave(destination, own)
    source.write(changes)
    await clock.advance(3000)
    expectCaughtUp()
  })
})

test('the first copy spares a key that appears after its check', async () => {
  const { destination, log } = await start((_, server) => interleave(server, { 'a/1': 'own' }))
  expect([destination.contents['a/1'], log.at(-1)]).toEqual([
    'own',
    expect.stringMatching(conflict),
  ])
})

test.each(['own', undefined])('a new copy spares %j, written after its check', async (value) => {
  const { source, destination, clock, log } = await start()
  source.disconnect()
  source.write({ 'a/1': 'new' })
  source.compacted = source.revision
  interleave(destination, { 'a/1': value })
  await clock.advance(5000)
  expect([destination.contents['a/1'], log.at(-1)]).toEqual([
    value,
    expect.stringMatching(conflict),
  ])
})

test("a restored destination's write is spared although it reuses a revision", async () => {
  const { source, destination, clock, log } = await start()
  source.write({ 'a/2': 'x' })
  await clock.advance(0)
  destination.restore(3)
  destination.write({ 'a/1': 'own' })
  source.write({ 'a/1': 'new' })
  await clock.advance(0)
  expect(destination.contents['a/1']).toBe('own')
  expect(log.at(-1)).toMatch(/^incomplete: the destination has lost/)
})

describe.each([
  [
    'the mirror',
    () => {
      throw new MetastoreError('connection-lost')
    },
  ],
  [
    'the connection',
    (options, repeat) => {
      options.onRetry()
      repeat()
    },
  ],
])('if %s repeats a transaction that was applied', (_name, lose) => {
  async function loseResponse(meanwhile?: object) {
    const mirror = await start((source) => source.write({ 'a/2': 'x' }))
    const { source, destination, clock } = mirror
    const txn = destination.txn.bind(destination)
    destination.txn = async (request, options) => {
      let response = await txn(request, options)
      if (!response.succeeded) return response
      destination.txn = txn
      if (meanwhile) destination.write(meanwhile)
      lose(options, () => {
        response = txn(request, options)
      })
      return response
    }
    source.write({ 'a/1': 'new', 'a/2': undefined, 'a/3': 'x' }, (key) => (key === 'a/3' ? 1n : 0n))
    await clock.advance(3000)
    return mirror
  }

  test('its keys remain its own', async () => {
    const { source, clock, expectCaughtUp } = await loseResponse({ own: 'kept' })
    source.write({ 'a/1': 'newer', 'a/2': 'y', 'a/3': undefined })
    await clock.advance(3000)
    expectCaughtUp()
  })

  test.each(['a/1', 'a/2'])('a write to %s in between is spared', async (key) => {
    const { destination, log } = await loseResponse({ [key]: 'own' })
    expect([destination.contents[key], log.at(-1)]).toEqual([
      'own',
      expect.stringMatching(conflict),
    ])
  })
})

test('writes outside the prefix, and a deletion on both sides, are no conflict', async () => {
  const { source, destination, clock, expectCaughtUp, copies } = await start()
  for (const changes of [many('x'), many('y'), many(), { 'a/1': undefined }, { 'a/1': 'again' }]) {
    interleave(destination, { own: 'kept' })
    if (Object.hasOwn(changes, 'a/1') && !changes['a/1']) destination.write(changes)
    source.write(changes)
    await clock.advance(3000)
    expectCaughtUp()
  }
  expect(copies()).toBe(0)
})

test.each([
  ['changes', 'new', 1n],
  ['detaches', 'new', 0n],
  ['deletes', undefined, 0n],
])('an expired copy is no conflict if the source %s the key', async (_name, value, lease) => {
  const { source, destination, clock, expectCaughtUp } = await start((server) =>
    server.write({ 'a/lock': 'x' }, () => 1n),
  )
  destination.expireLeases()
  source.write({ 'a/lock': value }, () => lease)
  await clock.advance(9000)
  expectCaughtUp()
})

test("condensing keeps the mirror's revisions apart from those of other clients", async () => {
  async function* keysAt(...revisions: number[]) {
    for (const modRevision of revisions) yield { key: Buffer.from('k'), modRevision } as never
  }
  const own = new OwnWrites(2)
  for (const revision of [2, 3, 6]) own.add(revision)
  expect(own.needsCondensing).toBe(true)
  expect(await own.condense(keysAt(1, 4, 5))).toEqual(Buffer.from('k'))
  expect(await own.condense(keysAt(2, 4, 6, 7))).toBeUndefined()
  expect([own.needsCondensing, own.latest]).toEqual([false, 6])
  own.add(8)
  expect([2, 4, 6, 7, 8, 9].filter((revision) => own.has(revision))).toEqual([2, 6, 8])
})
