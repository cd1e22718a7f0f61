import { describe, expect, test } from 'vitest'
import { start } from './scripted-mirror.js'

const keys = (prefix: string, count: number, value?: string) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [prefix + at, value]))
/** Leaves `a/1` out of the latest writes, which the mirror compares. */
const withManyKeys = (source) => source.write(keys('a/old/', 70, 'x'))
const [other, update] = [{ other: 'x' }, { 'a/1': 'new' }]

test('a zero covers the last read of the current revision', async () => {
  const { source, destination, clock, log, delay } = await start()
  const range = source.range.bind(source)
  let lastRead = ''
  source.range = (request, options) => {
    if (!request.revision) lastRead = source.contents['a/1']
    return range(request, options)
  }
  // The write follows the check's first read, and reaches the destination after its last one.
  const call = source.call.bind(source)
  source.call = (method) => {
    source.write(update)
    return call(method)
  }
  destination.before = delay(100)
  destination.txn = delay(60_000)
  log.length = 0
  await clock.advance(2500)
  expect([log, destination.contents['a/1']]).toEqual([['following: 0'], lastRead])
})

describe('a restore that reuses revisions is noticed', () => {
  const [lock, unlock, beat] = [{ 'a/lock': 'x' }, { 'a/lock': undefined }, { 'a/beat': 'x' }]

  test.each([
    ['the lost writes cancel out', [lock, unlock], [update, other]],
    ['many lost writes do', [keys('a/t', 70, 'x'), keys('a/t', 70)], [update, other]],
    ['the last deletion is repeated', [lock, other, unlock], [lock, update, unlock]],
    ['the last write is repeated', [other, beat], [update, beat]],
  ])('after a disconnect, if %s', async (_name, lost, written) => {
    const { source, clock, expectCaughtUp } = await start(withManyKeys, true)
    for (const changes of lost) source.write(changes)
    await clock.advance(3000)
    source.restore(3)
    for (const changes of written) source.write(changes)
    await clock.advance(3000)
    expectCaughtUp()
  })

  test('between two pages of a copy', async () => {
    const { clock, expectCaughtUp } = await start((source) => {
      withManyKeys(source)
      for (const changes of [other, keys('a/z', 40, 'x')]) source.write(changes)
      const range = source.range.bind(source)
      source.range = async (request, options) => {
        const response = await range(request, options)
        if (request.countOnly || request.keysOnly) return response
        source.range = range
        source.restore(3)
        for (const changes of [update, keys('a/z', 40, 'y')]) source.write(changes)
        return response
      }
    }, true)
    await clock.advance(3000)
    expectCaughtUp()
  })

  describe.each([
    ['by the Raft log', false, other, () => {}],
    ['by the term', false, other, (source) => Object.assign(source, { surplus: 5, term: 3 })],
    ['by the last write', true, { 'a/2': 'x' }, () => {}],
  ])('while the watch stays open, %s,', (_name, deniesStatus, lost, change) => {
    test.each([true, false])('with --overwrite=%s', async (mayOverwrite) => {
      const prepare = (source) => Object.assign(source, { deniesStatus }).write({ 'a/last': 'x' })
      const mirror = await start(prepare, mayOverwrite)
      const { source, destination, clock, log } = mirror
      source.write(lost)
      await clock.advance(3000)
      const before = destination.contents
      // A proxy resumes the watch, or its connection is dead while reads use another.
      source.disconnect = () => {}
      source.restore(3)
      change(source)
      source.write(update)
      log.length = 0
      await clock.advance(5000)
      expect(log[0]).toMatch(/^(restarting|waiting)/)
      if (mayOverwrite) mirror.expectCaughtUp()
      else
        expect([(await mirror.ended).code, destination.contents]).toEqual([
          'cluster-mismatch',
          before,
        ])
    })
  })
})

test('a compaction during the comparison does not hide a restore', async () => {
  const { source, destination, clock, log } = await start()
  const same = keys('a/same/', 40, 'x')
  for (const changes of [{ 'a/2': 'x' }, same]) source.write(changes)
  await clock.advance(3000)
  source.restore(2)
  for (const changes of [other, same]) source.write(changes)
  destination.before = async () => {
    destination.before = async () => {}
    source.write(other)
    source.compacted = source.revision
  }
  await clock.advance(5000)
  expect(log.filter((line) => line.startsWith('restarting'))).toHaveLength(2)
  expect(log.at(-1)).toMatch(/^incomplete: .*--overwrite/)
  expect(destination.contents['a/2']).toBe('x')
})

describe('no restore is suspected after', () => {
  test.each([
    ['an election', (source) => source.term++],
    ['a compaction', (source) => Object.assign(source, { compacted: source.revision })],
    ['a disconnect', (source) => source.disconnect()],
    [
      'a status from a lagging member',
      (source) => {
        source.call = async () => ({ header: { revision: 1 }, raftTerm: 2, raftIndex: 1 })
      },
    ],
  ])('%s', async (_name, change) => {
    const { source, clock, expectCaughtUp, copies } = await start(withManyKeys)
    for (const changes of [keys('a/t', 70, 'x'), keys('a/t', 70), update, { 'a/1': undefined }]) {
      source.write(changes)
      await clock.advance(3000)
      change(source)
      await clock.advance(3000)
      expectCaughtUp()
    }
    expect(copies()).toBe(0)
  })
})
