import { describe, expect, test } from 'vitest'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { start } from './scripted-mirror.js'

test.each(['copying', 'following'])('stops at a schema violation while %s', async (phase) => {
  let writes = 0
  const reject = (destination) => {
    destination.txn = async () => {
      writes++
      throw new MetastoreError('schema-violation', '"a/2" is not allowed')
    }
  }
  const { source, destination, clock, ended } = await start((_, destination) => {
    if (phase === 'copying') reject(destination)
  })
  reject(destination)
  source.write({ 'a/2': 'x' })
  await clock.advance(10_000)
  expect((await ended).message).toMatch(
    /^the destination rejected a write: "a\/2" is not allowed; remove/,
  )
  expect(writes).toBe(1)
})

describe('the status', () => {
  test('is not zero while the source is cut off, and a reconnect copies nothing again', async () => {
    const { source, destination, clock, log, expectCaughtUp, copies } = await start()
    source.write({ 'a/1': undefined, 'a/2': 'x' })
    await clock.advance(0)
    source.isDown = true
    source.disconnect()
    source.write({ 'a/3': 'x' })
    destination.write({ 'a/foreign': 'x' })
    await clock.advance(20_000)
    expect(log.slice(1).join()).toMatch(/^waiting: [^,]*,waiting: down$/)
    source.isDown = false
    await clock.advance(3000)
    expect([copies(), destination.contents['a/foreign']]).toEqual([0, 'x'])
    destination.write({ 'a/foreign': undefined })
    expectCaughtUp()
  })

  test('is not zero while the source is silent', async () => {
    const { source, clock, log, delay } = await start()
    source.before = delay(60_000)
    await clock.advance(4000)
    expect(log.at(-1)).toBe('waiting: the source is not responding')
  })

  test('reports a disconnect during a slow write, which later writes do not overtake', async () => {
    const { source, destination, clock, log, delay, expectCaughtUp } = await start()
    destination.before = delay(5000)
    source.write({ 'a/2': 'first' })
    await clock.advance(0)
    destination.before = async () => {}
    source.disconnect()
    expect(log.at(-1)).toMatch(/^waiting/)
    source.write({ 'a/2': 'second' })
    await clock.advance(8000)
    expectCaughtUp()
  })

  test('keeps its position if a change arrives during a scan', async () => {
    const { source, clock, delay, expectCaughtUp, copies } = await start()
    source.before = delay(300)
    source.write({ other: 'x' })
    await clock.advance(2900)
    source.write({ 'a/2': 'x' })
    await clock.advance(300)
    source.disconnect()
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test('recovers without a copy if a compaction overtakes a check', async () => {
    const { source, clock, expectCaughtUp, copies } = await start()
    source.write({ other: '1' })
    await clock.advance(2100)
    source.write({ other: '2' })
    source.compacted = source.revision
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test('stays zero for a quiet prefix, which survives compactions', async () => {
    const { source, clock, log, expectCaughtUp, copies } = await start()
    for (let round = 0; round < 5; round++) {
      source.write({ other: `${round}` })
      await clock.advance(3000)
    }
    expect(log).toEqual(['following: 0'])
    source.compacted = source.revision
    source.disconnect()
    await clock.advance(3000)
    expectCaughtUp()
    expect(copies()).toBe(0)
  })

  test.each([[{ 'a/1': 'new' }], [{ 'a/1': undefined }]])(
    'is not zero while the watch withholds %j, and a stuck watch is replaced',
    async (changes) => {
      const { source, clock, log, expectCaughtUp } = await start()
      source.holdsEvents = true
      source.write(changes)
      await clock.advance(20_000)
      expect(log).toEqual(['following: 0', 'following: 1'])
      source.holdsEvents = false
      await clock.advance(20_000)
      expectCaughtUp()
    },
  )

  test('is not zero before the destination has stored a change', async () => {
    const { source, destination, clock, log, expectCaughtUp } = await start()
    destination.isDown = true
    source.write({ 'a/2': 'x' })
    await clock.advance(10_000)
    expect(log).toEqual(['following: 0', 'waiting: down'])
    destination.isDown = false
    await clock.advance(3000)
    expectCaughtUp()
  })

  test('counts down while a slow destination catches up', async () => {
    const { source, destination, clock, log, expectCaughtUp, delay } = await start()
    destination.before = delay(1000)
    for (let index = 0; index < 60; index++) source.write({ 'a/1': `${index}` })
    await clock.advance(59_000)
    expect(log.slice(1).join('\n')).toMatch(/^(following: [1-9]\d*\n?){20,}$/)
    await clock.advance(3000)
    expectCaughtUp()
  })
})

describe('copies again, within the prefix,', () => {
  const [x, y] = [{ 'a/1': 'x' }, { 'a/1': 'y' }]
  const beat = { 'a/beat': 'same' }
  const many = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`a/many/${at}`, 'x']))

  test.each([
    ['an earlier revision', [x, y], []],
    ['another value', [x], [y]],
    ['the same last write', [x, beat], [y, beat]],
    ['a lost deletion', [{ 'a/2': 'x' }, { 'a/2': undefined }], [{ 'a/2': 'x' }, x]],
    ['writes where the prefix was quiet', [many, { other: 'x' }], [many, x]],
    ['another key', [{ 'a/2': 'x' }], [{ 'a/3': 'x' }]],
    ['a missing key before many equal writes', [{ 'a/2': 'x' }, many], [{ other: 'x' }, many]],
  ])('after a restore with %s, only with --overwrite', async (_name, lost, written) => {
    for (const mayOverwrite of [true, false]) {
      const { source, destination, clock, log, expectCaughtUp, copies } = await start(
        undefined,
        mayOverwrite,
      )
      for (const changes of lost) source.write(changes)
      await clock.advance(3000)
      const before = destination.contents
      source.disconnect()
      source.history.length = 3
      for (const changes of written) source.write(changes)
      await clock.advance(3000)
      expect(log).toContain('restarting: the source was restored or replaced')
      expect(copies()).toBe(1)
      if (mayOverwrite) expectCaughtUp()
      else {
        expect(log.at(-1)).toMatch(/^incomplete: .*--overwrite/)
        expect(destination.contents).toEqual(before)
      }
    }
  })

  test('after a proxy has moved to another cluster, with --overwrite', async () => {
    const { source, clock, expectCaughtUp } = await start(undefined, true)
    source.clusterId = 2n
    source.history.length = 2
    source.write(x)
    await clock.advance(3000)
    expectCaughtUp()
  })

  test('after missed changes were compacted', async () => {
    const { source, clock, expectCaughtUp, copies } = await start()
    source.disconnect()
    source.write({ 'a/1': undefined, 'a/2': 'x' })
    source.compacted = source.revision
    await clock.advance(3000)
    expect(copies()).toBe(1)
    expectCaughtUp()
  })
})

describe('without --overwrite, a source', () => {
  test.each([
    ['is empty', 1n, 0, [], 'is now empty'],
    ['is empty at a later revision', 1n, 9, [], 'is now empty'],
    ['has only other prefixes', 1n, 0, [{ b: 'x' }, { b: 'y' }], 'is now empty'],
    ['has new keys', 1n, 0, [{ 'a/2': 'x' }, { 'a/1': 'old' }], 'gone back'],
    ['has reused a key and its revision', 1n, 0, [{ 'a/1': 'x' }], 'has lost'],
    ['is another, compacted cluster', 2n, 9, [{ 'a/1': 'x' }], 'may have lost'],
  ])('that %s leaves the destination intact', async (_name, clusterId, bump, writes, problem) => {
    const { source, destination, clock, log, ended } = await start()
    Object.assign(source, { clusterId }).restore(1, bump)
    for (const changes of writes) source.write(changes)
    await clock.advance(5000)
    expect(destination.contents).toEqual({ 'a/1': 'old', own: 'kept' })
    expect(log.at(-1)).toMatch(new RegExp(`^incomplete: .*${problem}`))
    expect((await ended).code).toBe('cluster-mismatch')
  })

  const many = Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`a/x${at}`, 'x']))

  test.each([
    ['a new key', { 'a/2': 'x' }, []],
    ['many new keys', many, [{ 'a/1': 'later' }]],
    ['a change', { 'a/1': 'new' }, []],
    ['a change, and writes the key again', { 'a/1': 'new' }, [{ 'a/1': 'later' }]],
    ['a deletion', { 'a/1': undefined }, []],
  ])('that loses %s in a restore with a bump changes nothing', async (_name, lost, written) => {
    const { source, destination, clock, ended } = await start()
    source.write(lost)
    await clock.advance(3000)
    const before = destination.contents
    source.restore(2, 9)
    for (const changes of written) source.write(changes)
    await clock.advance(5000)
    expect(destination.contents).toEqual(before)
    expect((await ended).code).toBe('cluster-mismatch')
  })

  test.each([
    ['is recovered without a loss', 2n, 9, [{ 'a/1': undefined, 'a/3': 'x' }]],
    [
      'compacts changes to old keys',
      1n,
      0,
      [{ b: '' }, { b: '' }, { 'a/1': undefined, 'a/x7': 'y' }],
    ],
    [
      'compacts changes to the newest key',
      1n,
      0,
      [{ b: '' }, { b: '' }, { 'a/2': 'y', 'a/1': undefined }],
    ],
    ['compacts the deletion of the newest key', 1n, 0, [{ 'a/2': undefined }, { 'a/3': 'x' }]],
  ])('that %s is followed', async (_name, clusterId, bump, written) => {
    const { source, destination, clock, expectCaughtUp, copies } = await start()
    for (const changes of [many, { 'a/2': 'x' }]) {
      destination.write({ own: 'kept' })
      source.write(changes)
      await clock.advance(3000)
    }
    source.disconnect()
    if (bump > 0) Object.assign(source, { clusterId }).restore(source.revision, bump)
    else source.term++
    for (const changes of written) source.write(changes)
    source.compacted = source.revision
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(1)
  })

  const others = Array(5).fill({ b: '' })

  /** Copies `a/2`. Unseen, `change` then runs, and the source writes and compacts. */
  async function compactAfter(change, written, prepare?) {
    const mirror = await start(prepare)
    const { source, clock } = mirror
    for (const changes of [...others, { 'a/2': 'x' }]) source.write(changes)
    await clock.advance(3000)
    source.disconnect()
    change(source)
    for (const changes of written) source.write(changes)
    source.compacted = source.revision
    await clock.advance(5000)
    return mirror
  }

  test.each([
    ['deletes the newest key', [{ 'a/2': undefined }]],
    ['re-creates the newest key', [{ 'a/2': undefined }, { 'a/2': 'y' }]],
    ['replaces every key', [{ 'a/1': undefined, 'a/2': undefined }, { 'a/3': 'x' }]],
  ])('that %s long before a compaction is followed', async (_name, written) => {
    const { expectCaughtUp, copies } = await compactAfter(() => {}, [...others, ...written])
    expectCaughtUp()
    expect(copies()).toBe(1)
  })

  test('that has elected a leader earlier is followed through a compaction', async () => {
    const { source, clock, expectCaughtUp } = await start()
    source.term++
    await clock.advance(3000)
    source.disconnect()
    for (const changes of [...others, { 'a/1': undefined, 'a/2': 'x' }]) source.write(changes)
    source.compacted = source.revision
    await clock.advance(5000)
    expectCaughtUp()
  })

  test('that denies its status is followed as far as its keys show', async () => {
    const deny = (source) => Object.assign(source, { deniesStatus: true })
    const written = [{ 'a/1': undefined }, ...others]
    const { expectCaughtUp } = await compactAfter(() => {}, written, deny)
    expectCaughtUp()
  })

  const oldDisk = (term) => (source) =>
    Object.assign(source, { term, history: source.history.slice(0, 3) })
  const outrun = [...others, ...others, ...others]

  test.each([
    ['is restored', (source) => source.restore(2), outrun],
    ['is restored, and resumes', (source) => source.restore(7), [{ b: '' }, { 'a/3': 'x' }, {}]],
    ['starts on an old disk', oldDisk(3), outrun],
    ['starts on an old disk in an earlier term', oldDisk(1), [...others, {}, { 'a/3': 'x' }]],
    [
      'is another cluster',
      (source) => Object.assign(oldDisk(2)(source), { clusterId: 2n }),
      outrun,
    ],
    ['is emptied', (source) => source.history.splice(2), outrun],
    ['starts on an old disk in the same term', oldDisk(2), Array(15).fill({ 'a/1': 'busy' })],
  ])('that %s before a compaction changes nothing', async (_name, change, written) => {
    const { destination, log } = await compactAfter(change, written)
    expect(destination.contents).toEqual({ 'a/1': 'old', 'a/2': 'x', own: 'kept' })
    expect(log.at(-1)).toMatch(/^incomplete: .*--overwrite/)
  })

  test('that compacts during the first copy is followed', async () => {
    const { clock, expectCaughtUp, copies } = await start((source, destination) => {
      source.write(many)
      destination.before = async () => {
        if (destination.revision === 2 || source.compacted > 0) return
        source.write({ 'a/1': undefined })
        source.compacted = source.revision
      }
    })
    await clock.advance(5000)
    expectCaughtUp()
    expect(copies()).toBe(1)
  })

  test.each([[{ 'a/new': 'x' }], [{ 'a/1': 'edited' }], [{ 'a/1': undefined }]])(
    "that compacts does not undo the destination's own %j",
    async (changes) => {
      const { source, destination, clock, log } = await start()
      source.disconnect()
      destination.write(changes)
      const before = destination.contents
      source.write({ 'a/2': 'x' })
      source.compacted = source.revision
      await clock.advance(5000)
      expect(destination.contents).toEqual(before)
      expect(log.at(-1)).toMatch(/^incomplete: .*another client/)
    },
  )

  test('may delete every key', async () => {
    const { source, clock, expectCaughtUp } = await start()
    source.disconnect()
    source.write({ 'a/1': undefined })
    await clock.advance(3000)
    expectCaughtUp()
  })
})

describe('a destination', () => {
  describe.each([
    ['is emptied', 2, 0, 0],
    ['is emptied, and reaches the same revision', 2, 0, 2],
    ['is emptied, and passes its revision', 2, 0, 5],
    ['is restored', 3, 0, 0],
    ['is restored with a bump', 3, 9, 0],
  ])('that %s', (_name, revision, bump, ownWrites) => {
    test.each([
      ['stops an idle mirror', false, { other: 'x' }],
      ['stops a busy mirror', false, { 'a/2': 'y' }],
      ['is filled again with --overwrite', true, { 'a/3': 'x' }],
    ])('%s', async (_outcome, mayOverwrite, changes) => {
      const { source, destination, clock, log, expectCaughtUp } = await start(
        undefined,
        mayOverwrite,
      )
      source.write({ 'a/2': 'x' })
      await clock.advance(3000)
      destination.restore(revision, bump)
      for (let count = 0; count < ownWrites; count++) destination.write({ own: 'kept' })
      source.write(changes)
      await clock.advance(5000)
      if (mayOverwrite) expectCaughtUp()
      else expect(log.at(-1)).toMatch(/^incomplete: the destination has lost/)
    })
  })

  test('that needed no writes is checked too', async () => {
    const mirror = await start((_source, destination) => destination.write({ 'a/1': 'old' }), true)
    mirror.destination.restore(2)
    mirror.stop()
    await mirror.clock.advance(1000)
    expect(await mirror.ended).toBe(false)
  })

  test('may have other writers, compactions and outages', async () => {
    const { source, destination, clock, log, expectCaughtUp } = await start()
    for (const value of ['x', undefined, 'y']) {
      source.write({ 'a/1': value })
      await clock.advance(0)
      destination.write({ own: 'kept' })
      destination.compacted = destination.revision
      await clock.advance(3000)
    }
    destination.isDown = true
    await clock.advance(5000)
    expect(log).toEqual(['following: 0', 'waiting: down'])
    destination.isDown = false
    await clock.advance(5000)
    expectCaughtUp()
  })
})

describe('the lease of a copy', () => {
  const startWithLock = () => start((source) => source.write({ 'a/lock': 'x' }, () => 1n))

  test('is renewed until the mirror stops, also while the source is down', async () => {
    const { source, destination, clock, forceSignal } = await startWithLock()
    source.isDown = true
    await clock.advance(9000)
    forceSignal.abort('stop')
    await clock.advance(9000)
    expect([...destination.leases.values()]).toEqual([3])
  })

  test.each([[{ other: 'x' }], [{ 'a/lock2': 'x' }]])(
    'is replaced if it expires before the source writes %j',
    async (changes) => {
      const { source, destination, clock, expectCaughtUp, copies } = await startWithLock()
      destination.expireLeases()
      source.write(changes, () => 1n)
      await clock.advance(9000)
      expectCaughtUp()
      expect(copies()).toBe(1)
    },
  )

  test('makes a stop incomplete if it has expired in an outage', async () => {
    const { destination, clock, ended, stop } = await startWithLock()
    destination.isDown = true
    await clock.advance(10_000)
    destination.expireLeases()
    destination.isDown = false
    stop()
    await clock.advance(1000)
    expect(await ended).toBe(false)
  })
})

describe('a stop', () => {
  test('copies what the watch has not delivered yet', async () => {
    const { source, clock, ended, stop, expectCaughtUp } = await start()
    source.holdsEvents = true
    source.write({ 'a/2': 'x' })
    source.holdsEvents = false
    stop()
    await clock.advance(1000)
    expect([await ended, clock.timerCount, source.watches.size]).toEqual([true, 0, 0])
    expectCaughtUp()
  })

  test.each(['source', 'destination'])('gives up if the %s stays down', async (side) => {
    const mirror = await start()
    mirror[side].isDown = true
    mirror.source.write({ 'a/2': 'x' })
    mirror.stop()
    await mirror.clock.advance(8000)
    expect(await mirror.ended).toBe(false)
    expect(mirror.log.at(-1)).toBe('incomplete: stopped before catching up: down')
  })

  test('is complete although later writes keep the destination busy', async () => {
    const { source, destination, clock, log, ended, stop, delay } = await start()
    destination.before = delay(300)
    for (let write = 0; write < 120; write++) {
      source.write({ 'a/1': `${write}` })
      if (write === 3) stop()
      await clock.advance(100)
    }
    expect([await ended, log.at(-1)]).toEqual([true, 'following: 0'])
  })

  test('has more time for more keys', async () => {
    const { clock, log, stop } = await start((server) => {
      const range = server.range.bind(server)
      server.range = async (request, options) => ({
        ...(await range(request, options)),
        ...(request.countOnly && { count: 50_000 }),
      })
      // The mirror would notice the false count when it verifies the copy.
      const watch = server.watch.bind(server)
      server.watch = (listener) => {
        server.isDown = true
        return watch(listener)
      }
    })
    stop()
    await clock.advance(9999)
    expect(log.at(-1)).toBe('waiting: down')
    await clock.advance(1)
    expect(log.at(-1)).toMatch(/^incomplete/)
  })

  test('can be forced', async () => {
    const { source, clock, log, ended, stop, forceSignal } = await start()
    source.isDown = true
    stop()
    await clock.advance(1000)
    forceSignal.abort('again')
    expect([await ended, log.at(-1)]).toEqual([false, expect.stringMatching(/^incomplete/)])
  })

  test('neither continues nor starts a full copy, which deletes keys', async () => {
    const copying = await start((_source, destination) => {
      destination.txn = (_request, { signal }) =>
        destination.admit({
          aborted: true,
          reason: signal.reason ?? new MetastoreError('no-leader'),
        })
    })
    copying.stop()
    expect(await copying.ended).toBe(false)

    const { source, destination, clock, log, ended, stop } = await start()
    source.history.length = 2
    stop()
    await clock.advance(1000)
    expect([await ended, destination.contents['a/1']]).toEqual([false, 'old'])
    expect(log).toEqual(['following: 0', 'incomplete: the source was restored or replaced'])
  })
})

describe('a large revision', () => {
  const keys = (prefix, count, bytes) =>
    Object.fromEntries(Array.from({ length: count }, (_, at) => [prefix + at, 'v'.repeat(bytes)]))

  test.each([
    ['stays whole if it fits', {}, keys('a/', 2, 600_000), 1],
    ['is split by size', { maxBytes: 1000 }, keys('a/', 8, 500), 4],
    ['is split by count', {}, keys('a/', 256, 1), 2],
    ['is split by a lower count than configured', { maxOperations: 10 }, keys('a/', 40, 1), 4],
  ])('%s', async (_name, limits, changes, transactions) => {
    const { source, destination, clock, expectCaughtUp } = await start()
    const before = Object.assign(destination, limits).revision
    source.write(changes)
    await clock.advance(3000)
    expectCaughtUp()
    expect(destination.revision - before).toBe(transactions)
  })

  test('that the mirror has merged is split between source transactions', async () => {
    const { source, destination, clock } = await start()
    destination.maxBytes = 300
    source.write(keys('a/x', 1, 100))
    source.write(keys('a/y', 3, 100))
    await clock.advance(0)
    expect(destination.history.slice(-2).map((events) => events.length)).toEqual([1, 3])
  })
})
