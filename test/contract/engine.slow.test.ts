import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type ByteString, emptyBuffer } from '../../src/base/encoding/bytes.js'
import {
  type EngineReplacement,
  type EngineView,
  MemoryEngine,
  ReplaceableLevelEngine,
  type RowChanges,
} from '../../src/store/engine/index.js'
import {
  drain,
  drainKeys,
  type EngineFixture,
  EngineUnderTest,
  everything,
  keysOf,
  nextOf,
  numberedKeys,
  rowsOf,
  textAt,
} from './engine-fixture.js'
import { describeModel } from './engine-model.js'

describeEngineContract('memory', async () => ({
  engine: new MemoryEngine(),
  dispose: async () => {},
}))

describeEngineContract('level', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'metastore-engine-'))
  return {
    engine: await ReplaceableLevelEngine.open({ folder }),
    dispose: () => rm(folder, { recursive: true, force: true }),
  }
})

/** The tests that every engine has to pass. */
function describeEngineContract(name: string, create: () => Promise<EngineFixture>): void {
  describe(`the engine contract: ${name}`, () => {
    const under = new EngineUnderTest(create)
    beforeEach(() => under.begin())
    afterEach(() => under.end())
    describeRows(under)
    describeViews(under)
    describeScans(under)
    describeModel(under)
    describeClosing(under)
    describeReplacement(under)
  })
}

function describeRows(under: EngineUnderTest): void {
  describe('rows', () => {
    test('a row is `undefined` before it is committed and after it is deleted', () => {
      expect(under.engine.get('key')).toBeUndefined()
      under.commit({ key: 'value' })
      expect(textAt(under.engine, 'key')).toBe('value')
      under.commit({ key: undefined })
      expect(under.engine.get('key')).toBeUndefined()
    })

    test('a commit is visible both immediately and once durable', async () => {
      under.commit({ a: '1', b: '2' })
      under.commit({ b: undefined, c: '3' })
      const read = () => ['a', 'b', 'c'].map((key) => textAt(under.engine, key))
      expect(read()).toEqual(['1', undefined, '3'])
      await under.engine.flush()
      expect(read()).toEqual(['1', undefined, '3'])
    })

    test('deleting a durable row takes effect immediately', async () => {
      under.commit({ key: 'value' })
      await under.engine.flush()
      under.commit({ key: undefined })
      expect(under.engine.get('key')).toBeUndefined()
      expect(await rowsOf(under.engine, everything, 10)).toEqual([])
      await under.engine.flush()
      expect(under.engine.get('key')).toBeUndefined()
    })

    test('reclaiming disk space does not change any row', async () => {
      under.commit({ a: '1', b: '2', c: '3' })
      under.commit({ b: undefined, c: '4' })
      await under.engine.reclaim()
      expect(await keysOf(under.engine, everything)).toEqual(['a', 'c'])
      expect(textAt(under.engine, 'c')).toBe('4')
    })

    test('an empty value differs from a missing row', async () => {
      under.commit({ key: '' })
      await under.engine.flush()
      expect(under.engine.get('key')).toEqual(emptyBuffer)
    })

    test('keys can contain any bytes and are ordered bytewise', async () => {
      const keys = [
        '',
        '\x00',
        '\x00\xff',
        'a',
        'a\x00',
        'a\xff',
        '\x7f',
        '\x80',
        '\xff',
        '\xff\xff',
      ]
      under.commit(Object.fromEntries(keys.map((key) => [key, `value of ${key}`])))
      expect(await keysOf(under.engine, everything)).toEqual(keys)
      await under.engine.flush()
      expect(await keysOf(under.engine, everything)).toEqual(keys)
      for (const key of keys) expect(textAt(under.engine, key)).toBe(`value of ${key}`)
    })

    test('large keys and values are returned unchanged', async () => {
      const key = 'k\xff'.repeat(50_000)
      const value = Buffer.alloc(3 * 1024 * 1024, 'large')
      under.engine.commit(new Map([[key, value]]), 1)
      await under.engine.flush()
      expect(under.engine.get(key)?.equals(value)).toBe(true)
      const [row] = await rowsOf(under.engine, everything, 5)
      expect(row?.key === key && row.value.equals(value)).toBe(true)
    })

    test('a commit without changes is allowed', async () => {
      under.engine.commit(new Map(), 5)
      await under.engine.flush()
      expect(await keysOf(under.engine, everything)).toEqual([])
    })
  })
}

function describeViews(under: EngineUnderTest): void {
  describe('views', () => {
    test('a view is unaffected by later commits', async () => {
      under.commit({ kept: '1', changed: '1', deleted: '1' })
      await under.engine.flush()
      under.commit({ overlaid: '1' })
      const view = under.engine.view()
      for (const round of ['2', '3', '4']) {
        under.commit({ changed: round, deleted: undefined, overlaid: round, added: round })
        await under.engine.flush()
        expect(textAt(view, 'changed')).toBe('1')
        expect(textAt(view, 'deleted')).toBe('1')
        expect(textAt(view, 'overlaid')).toBe('1')
        expect(view.get('added')).toBeUndefined()
        expect(await drainKeys(view.scan(everything))).toEqual([
          'changed',
          'deleted',
          'kept',
          'overlaid',
        ])
      }
      view.close()
      expect(textAt(under.engine, 'changed')).toBe('4')
    })

    test('views created during a disk write are also stable', async () => {
      const views: EngineView[] = []
      for (let round = 0; round < 50; round++) {
        under.commit({ counter: `${round}`, [`row${round}`]: 'x' })
        views.push(under.engine.view())
        if (round % 3 === 0) await Promise.resolve()
        if (round % 7 === 0) await new Promise((resolve) => setImmediate(resolve))
      }
      await under.engine.flush()
      for (const [round, view] of views.entries()) {
        expect(textAt(view, 'counter')).toBe(`${round}`)
        expect(await drainKeys(view.scan({ gte: 'row', lt: 'rox' }))).toHaveLength(round + 1)
        view.close()
      }
    })

    test("a scan returns its view's rows even if they are later deleted", async () => {
      under.commit(Object.fromEntries(numberedKeys(300).map((key) => [key, 'old'])))
      await under.engine.flush()
      const view = under.engine.view()
      const scan = view.scan(everything)
      const rows = [...(await scan.next(10))]
      under.commit(Object.fromEntries(numberedKeys(300).map((key) => [key, undefined])))
      await under.engine.flush()
      rows.push(...(await drain(scan, 10)))
      expect(rows.map((row) => row.key)).toEqual(numberedKeys(300))
      expect(new Set(rows.map((row) => row.value.toString()))).toEqual(new Set(['old']))
      view.close()
    })
  })
}

function describeScans(under: EngineUnderTest): void {
  describe('scans', () => {
    beforeEach(async () => {
      under.commit(Object.fromEntries(numberedKeys(500).map((key) => [key, key])))
      await under.engine.flush()
    })

    test('a scan includes `gte` and excludes `lt`', async () => {
      const range = { gte: 'key0100', lt: 'key0103' }
      expect(await keysOf(under.engine, range)).toEqual(['key0100', 'key0101', 'key0102'])
      expect(await keysOf(under.engine, { gte: 'key0498', lt: undefined })).toEqual([
        'key0498',
        'key0499',
      ])
      expect(await keysOf(under.engine, { gte: 'x', lt: undefined })).toEqual([])
      expect(await keysOf(under.engine, { gte: 'key0103', lt: 'key0100' })).toEqual([])
    })

    test('a scan respects the limit and eventually returns all rows', async () => {
      for (const limit of [1, 63, 64, 65, 1000]) {
        const view = under.engine.view()
        const scan = view.scan(everything)
        const keys: ByteString[] = []
        for (;;) {
          const rows = await scan.next(limit)
          if (rows.length === 0) break
          expect(rows.length).toBeLessThanOrEqual(limit)
          keys.push(...rows.map((row) => row.key))
        }
        expect(keys).toEqual(numberedKeys(500))
        expect(await scan.next(limit)).toEqual([])
        view.close()
      }
    })

    test('a scan skips any number of deleted rows that are still on disk', async () => {
      const gone = numberedKeys(500).slice(1, 499)
      under.commit(Object.fromEntries(gone.map((key) => [key, undefined])))
      expect(await keysOf(under.engine, everything)).toEqual(['key0000', 'key0499'])
    })

    test('a long scan yields unless it has startup priority', async () => {
      const count = 20_000
      under.commit(
        Object.fromEntries(Array.from({ length: count }, (_, index) => [`long${index}`, 'x'])),
      )
      const range = { gte: 'long', lt: 'lonh' }
      const view = under.engine.view()
      let turns = 0
      let isReading = true
      const tick = (): void => {
        turns++
        if (isReading) setImmediate(tick)
      }
      setImmediate(tick)
      expect(await drain(view.scan(range), 64)).toHaveLength(count)
      expect(turns).toBeGreaterThan(10)
      isReading = false
      if (under.engine.kind === 'memory') {
        const scan = view.scan({ ...range, priority: 'start' })
        for (let rows = 0; rows < count; rows += 50) expect(scan.next(50)).toHaveLength(50)
      }
      const closed = view.scan(range)
      const reading = drain(closed, 64)
      view.close()
      await expect(reading).rejects.toThrow('the scan is closed')
    })

    test('a batch lookup returns values in request order, from memory and from disk', async () => {
      under.commit({ key0001: undefined, key0499: 'new' })
      const view = under.engine.view()
      const keys = [...numberedKeys(500).reverse(), 'missing', 'key0003']
      const values = (await view.getMany(keys)).map((value) => value?.toString())
      expect(values).toEqual([
        'new',
        ...keys.slice(1, 498),
        undefined,
        'key0000',
        undefined,
        'key0003',
      ])
      view.close()
    })

    test('concurrent scans each return all their rows', async () => {
      const ranges = Array.from({ length: 20 }, (_, index) => ({
        gte: `key0${String(index * 10).padStart(3, '0')}`,
        lt: undefined,
      }))
      const found = await Promise.all(ranges.map((range) => keysOf(under.engine, range)))
      expect(found.map((keys) => keys.length)).toEqual(ranges.map((_, index) => 500 - index * 10))
    })
  })
}

function describeClosing(under: EngineUnderTest): void {
  describe('closing', () => {
    test('closing an engine is idempotent', async () => {
      under.commit({ key: 'value' })
      await Promise.all([under.engine.close(), under.engine.close()])
      await under.engine.close()
    })

    test('closing an engine closes its views and scans', async () => {
      under.commit({ key: 'value' })
      const view = under.engine.view()
      const scan = view.scan(everything)
      await under.engine.close()
      expect(() => view.get('key')).toThrow('closed')
      expect(() => view.scan(everything)).toThrow('closed')
      await expect(nextOf(scan)).rejects.toThrow('closed')
      view.close()
      scan.close()
    })

    test('closing a view closes its scans, and nothing else', async () => {
      under.commit({ key: 'value' })
      const [view, other] = [under.engine.view(), under.engine.view()]
      const scan = view.scan(everything)
      view.close()
      view.close()
      await expect(nextOf(scan)).rejects.toThrow('closed')
      expect(textAt(other, 'key')).toBe('value')
      expect(textAt(under.engine, 'key')).toBe('value')
      other.close()
    })

    test('closing a scan early leaves its view open', async () => {
      under.commit(Object.fromEntries(numberedKeys(200).map((key) => [key, 'x'])))
      await under.engine.flush()
      const view = under.engine.view()
      const scan = view.scan(everything)
      const step = scan.next(10)
      scan.close()
      scan.close()
      await Promise.resolve(step).catch(() => {})
      await expect(nextOf(scan)).rejects.toThrow('closed')
      expect(await drainKeys(view.scan(everything))).toHaveLength(200)
      view.close()
    })

    test('a closed engine rejects every call', async () => {
      await under.engine.close()
      expect(() => under.engine.get('key')).toThrow('closed')
      expect(() => under.engine.view()).toThrow('closed')
      expect(() => under.commit({ key: 'value' })).toThrow('closed')
      expect(() => under.engine.sizes()).toThrow('closed')
      await expect(under.engine.flush()).rejects.toThrow('closed')
    })
  })
}

function rowsWith(texts: Record<ByteString, string>): RowChanges {
  return new Map(Object.entries(texts).map(([key, text]) => [key, Buffer.from(text)]))
}

async function replacementWith(
  under: EngineUnderTest,
  texts: Record<ByteString, string>,
  position = 50,
): Promise<EngineReplacement> {
  const replacement = await under.engine.replacement()
  await replacement.add(rowsWith(texts))
  await replacement.finish(position)
  return replacement
}

function describeReplacement(under: EngineUnderTest): void {
  describe('replacing all rows', () => {
    test('removes all old rows, and later commits apply to the new ones', async () => {
      under.commit({ both: 'old', gone: 'old' })
      await under.engine.flush()
      under.commit({ pending: 'old' })
      await under.engine.replaceBy(await replacementWith(under, { both: 'new', come: 'new' }))
      expect(await keysOf(under.engine, everything)).toEqual(['both', 'come'])
      expect(textAt(under.engine, 'both')).toBe('new')
      under.engine.commit(rowsWith({ later: 'new' }), 51)
      await under.engine.flush()
      expect(await keysOf(under.engine, everything)).toEqual(['both', 'come', 'later'])
    })

    test('has no effect until finished, and old rows stay writable', async () => {
      under.commit({ key: '1' })
      const replacement = await under.engine.replacement()
      await replacement.add(rowsWith({ key: 'beside', other: 'beside' }))
      under.commit({ key: '2' })
      await replacement.finish(50)
      under.commit({ key: '3' })
      expect(textAt(under.engine, 'key')).toBe('3')
      expect(await keysOf(under.engine, everything)).toEqual(['key'])
      const view = replacement.view()
      expect(textAt(view, 'key')).toBe('beside')
      expect(await drainKeys(view.scan(everything))).toEqual(['key', 'other'])
      view.close()
      await replacement.discard()
    })

    test('uses the last value of a row that was added twice', async () => {
      const replacement = await under.engine.replacement()
      await replacement.add(rowsWith({ key: 'first' }))
      await replacement.add(rowsWith({ key: 'last' }))
      await replacement.finish(1)
      await under.engine.replaceBy(replacement)
      expect(textAt(under.engine, 'key')).toBe('last')
    })

    test('is prevented by an earlier discard, but not undone by a later one', async () => {
      under.commit({ key: 'old' })
      const unfinished = await under.engine.replacement()
      await unfinished.add(rowsWith({ key: 'half' }))
      await unfinished.discard()
      await unfinished.discard()
      await (await replacementWith(under, { key: 'whole' })).discard()
      expect(textAt(under.engine, 'key')).toBe('old')
      const taken = await replacementWith(under, { key: 'new' })
      await under.engine.replaceBy(taken)
      await taken.discard()
      expect(textAt(under.engine, 'key')).toBe('new')
    })

    test('does not change existing views and scans', async () => {
      under.commit(Object.fromEntries(numberedKeys(300).map((key) => [key, 'old'])))
      await under.engine.flush()
      under.commit({ key0000: 'overlaid' })
      const view = under.engine.view()
      const scan = view.scan(everything)
      const first = (await nextOf(scan)).map((row) => row.key)
      await under.engine.replaceBy(await replacementWith(under, { key: 'new' }))
      expect([...first, ...(await drainKeys(scan))]).toEqual(numberedKeys(300))
      expect(textAt(view, 'key0000')).toBe('overlaid')
      expect(textAt(view, 'key0299')).toBe('old')
      view.close()
      expect(() => view.get('key0299')).toThrow('closed')
      expect(await keysOf(under.engine, everything)).toEqual(['key'])
    })

    test('makes the new rows visible just before it calls `onReplaced`', async () => {
      under.commit({ key: 'old' })
      const replacement = await replacementWith(under, { key: 'new' })
      const seen: (string | undefined)[] = [textAt(under.engine, 'key')]
      await under.engine.replaceBy(replacement, () => seen.push(textAt(under.engine, 'key')))
      expect(seen).toEqual(['old', 'new'])
    })

    test('works repeatedly', async () => {
      for (const round of ['1', '2', '3']) {
        const replacement = await replacementWith(under, { key: round }, Number(round))
        await under.engine.replaceBy(replacement)
        expect(textAt(under.engine, 'key')).toBe(round)
      }
    })

    test('is rejected if the replacement is not finished', async () => {
      const replacement = await under.engine.replacement()
      await expect(under.engine.replaceBy(replacement)).rejects.toThrow(
        'finished before it is used',
      )
      await replacement.discard()
    })

    test('is aborted when the engine closes, which also closes views of the old rows', async () => {
      under.commit({ key: 'old' })
      const view = under.engine.view()
      await under.engine.replaceBy(await replacementWith(under, { key: 'new' }))
      await (await under.engine.replacement()).add(rowsWith({ key: 'half' }))
      await under.engine.close()
      expect(() => view.get('key')).toThrow('closed')
      await expect(under.engine.replacement()).rejects.toThrow('closed')
    })
  })
}
