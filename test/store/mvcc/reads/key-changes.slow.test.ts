import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { KeySet } from '../../../../src/store/mvcc/index.js'
import { ChangeSearch } from '../../../../src/store/mvcc/reads/change-search.js'
import { CommittedReader } from '../../../../src/store/mvcc/reads/committed-reader.js'
import type { Event } from '../../../../src/wire/index.js'
import { describeEvent } from '../../../support/recording-sink.js'
import { seededRandom } from '../../../support/seeded-random.js'

import { Commands, keyCount, keys as names } from '../random-commands.js'
import { operation, StateHarness } from '../state-harness.js'

const everything = new KeySet([{ start: '', end: undefined }])
const app = new KeySet([{ start: 'app/', end: 'app0' }])

afterEach(() => vi.restoreAllMocks())

async function open(kind: 'memory' | 'level' = 'memory') {
  const harness = await StateHarness.open(kind)
  onTestFinished(() => harness.close())
  return harness
}

function puts(count: number, keyOf: (at: number) => string) {
  return operation.txn(
    Array.from({ length: count }, (_, at) => ({ kind: 'put', key: keyOf(at), value: `${at}` })),
  )
}

const heartbeats = puts(100, (at) => `nodes/${at}`)

/** Reads in pages, as a watch does. */
async function read({ state }: StateHarness, from: number, maxRows: number, keys?: KeySet) {
  const events: Event[] = []
  const options = { keys, previousOf: everything, maxRows, maxBytes: 100_000 }
  for (let next = from; next <= state.revision;) {
    const { batches, nextRevision } = await state.read(next, state.revision, options)
    events.push(...batches.flatMap((batch) => batch.events))
    next = nextRevision
  }
  return events
}

/** Reads in pages that end within a revision, and below the compacted one, as a listing does. */
async function list({ state }: StateHarness, toRevision: number, limit: number, keys?: KeySet) {
  const events: Event[] = []
  const pages = [{ fromRevision: 2, fromSub: 0 }]
  for (const page of pages) {
    let left = limit
    const visit = (event: Event, fromSub: number, isWanted: boolean) => {
      if (left-- === 0) pages.push({ fromRevision: event.kv.modRevision, fromSub })
      else if (isWanted) events.push(event)
      return pages.at(-1) === page
    }
    await state.scan({ ...page, toRevision, keys, includesCompacted: true, visit })
  }
  return events
}

function described(events: Event[], keys: KeySet) {
  return events.filter(({ kv }) => keys.has(kv.byteKey)).map(describeEvent)
}

test.each([1, 2, 3, 4])('the key index and a scan give the same events (seed %d)', async (seed) => {
  const random = seededRandom(seed)
  const commands = new Commands(random)
  const harness = await open(seed === 1 ? 'level' : 'memory')
  const searches = vi.spyOn(ChangeSearch.prototype, 'run')
  const anyRange = () => {
    const first = random.below(keyCount)
    return { start: names[first] ?? '', end: names[first + 1 + random.below(1500)] }
  }
  for (let round = 0; round < 8; round++) {
    commands.narrow()
    for (let count = 0; count < 150; count++) {
      await harness.apply(commands.any(harness.state.revision))
      if (random.below(10) === 0) await harness.apply(heartbeats)
    }
    if (random.below(2) === 0) await harness.sweep()
    if (random.below(3) === 0) await harness.reopen()
    const { revision, compactedRevision } = harness.state
    const from = Math.max(compactedRevision, 2)
    const to = revision - random.below(20)
    const allRead = await read(harness, from, 1000)
    const allListed = await list(harness, to, Infinity)
    for (let count = 0; count < 8; count++) {
      const keys = new KeySet(Array.from({ length: 1 + random.below(3) }, anyRange))
      const events = await read(harness, from, 1 + random.below(30), keys)
      expect(events.map(describeEvent)).toEqual(described(allRead, keys))
      const listed = await list(harness, to, 70 + random.below(200), keys)
      expect(listed.map(describeEvent)).toEqual(described(allListed, keys))
    }
  }
  expect(searches.mock.calls.length).toBeGreaterThan(50)
})

test('more changes than one search holds are all read', async () => {
  const harness = await open()
  await harness.apply(heartbeats)
  for (let count = 0; count < 1500; count++) await harness.apply(operation.put('app/hot', '', 0n))
  const large = harness.state.revision + 1
  await harness.apply(puts(9000, (at) => (at % 6 === 5 && at > 200 ? `app/${at}` : `a/${at}`)))
  await harness.apply(operation.deleteRange('a', 'b'))
  for (const from of [2, large, large + 1]) {
    const events = await read(harness, from, 512, app)
    expect(events.map(describeEvent)).toEqual(described(await read(harness, from, 512), app))
  }
})

test('a deletion at the compacted revision is found after the sweep', async () => {
  const harness = await open()
  await harness.apply(puts(200, (at) => (at === 0 ? 'app/port' : `a/${at}`)))
  await harness.apply(operation.deleteRange('a', 'b'))
  await harness.apply(operation.put('app/port', '81', 0n))
  await harness.apply(operation.compact(3))
  await harness.sweep()
  const events = await read(harness, 3, 10, app)
  expect(events.map(describeEvent)).toEqual(['delete app/port at 3', 'put app/port=81 at 4'])
})

test('a narrow range skips the rows of other keys, and a wide one makes no search', async () => {
  const harness = await open()
  for (let count = 0; count < 50; count++) await harness.apply(heartbeats)
  await harness.apply(operation.put('app/port', '80', 0n))
  const searches = vi.spyOn(ChangeSearch.prototype, 'run')
  const nodes = new KeySet([{ start: 'nodes/', end: 'nodes0' }])
  expect(await read(harness, 2, 512, nodes)).toHaveLength(5000)
  expect(searches).not.toHaveBeenCalled()
  const visit = vi.fn((_: Event) => true)
  await harness.state.scan({ fromRevision: 2, toRevision: 52, keys: app, visit })
  const visited = visit.mock.calls.map(([event]) => event)
  expect(visited.length).toBeLessThan(100)
  expect(described(visited, app)).toEqual(['put app/port=80 at 52'])
})

test('a row that the index names but the engine lacks is corruption', async () => {
  const harness = await open()
  await harness.apply(heartbeats)
  await harness.apply(operation.put('app/port', '80', 0n))
  vi.spyOn(CommittedReader.prototype, 'getMany').mockReturnValue([undefined])
  await expect(read(harness, 2, 10, app)).rejects.toMatchObject({ code: 'data-corrupt' })
})
