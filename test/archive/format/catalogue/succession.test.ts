import { readFileSync } from 'node:fs'
import { expect, test, vi } from 'vitest'
import {
  latestTimelines,
  lineageFrom,
  readCatalogue,
  readLineage,
  timelineLineageKey,
  writeCurrent,
  writeLineage,
} from '../../../../src/archive/format/index.js'
import { MetastoreError } from '../../../../src/base/errors/errors.js'
import { hourMs, id, SampleArchive } from '../sample-archive.js'

/** Adds a timeline that runs for two hours. */
async function add(archive: SampleArchive, timeline: string, hour: number, parent?: string) {
  const catalogue = await readCatalogue(archive)
  const from = catalogue.timelines.find((each) => each.id === id(parent ?? ''))
  if (from)
    await writeLineage(archive, timelineLineageKey(id(timeline)), lineageFrom(catalogue, from))
  await archive.run('a', [hour, hour + 2], { timeline })
  return archive.base('a', hour, { timeline })
}

async function latest(archive: SampleArchive) {
  return latestTimelines(await readCatalogue(archive)).map((each) => each.id[0])
}

function choose(archive: SampleArchive, timeline: string, passedOver: string) {
  return writeCurrent(archive, { timeline: id(timeline), passedOver: [...passedOver].map(id) })
}

test('a restore reads the current timeline, and asks if another is not passed over', async () => {
  const archive = new SampleArchive()
  await add(archive, '1', 1)
  await add(archive, '2', 10, '1')
  await add(archive, '3', 20, '1')
  expect(await latest(archive)).toEqual(['1', '2', '3'])
  await choose(archive, '3', '12')
  expect(await archive.restore()).toBe('[20] 21 22')
  expect(await archive.restore({ kind: 'time', timeMs: 15 * hourMs })).toBe('[10] 11 12')
  expect(await archive.restore({ kind: 'latest' }, '1')).toBe('[1] 2 3')
  await add(archive, '4', 30)
  expect(await latest(archive)).toEqual(['3', '4'])
  await expect(archive.restore()).rejects.toThrow('choose one with --timeline')
  expect(await archive.restore({ kind: 'time', timeMs: 25 * hourMs })).toBe('[20] 21 22')
})

test('only a listed lineage is requested', async () => {
  const archive = new SampleArchive()
  await add(archive, '1', 1)
  await add(archive, '2', 10, '1')
  const get = vi.spyOn(archive, 'get')
  await readCatalogue(archive)
  const requested = get.mock.calls.map(([key]) => key).filter((key) => key.endsWith('lineage'))
  expect(requested).toEqual([timelineLineageKey(id('2'))])
})

test('a restore asks for a time at which two earlier clusters ran', async () => {
  const archive = new SampleArchive()
  await add(archive, '1', 1)
  await add(archive, '2', 10, '1')
  await archive.run('a', [3, 11])
  await add(archive, '3', 20, '1')
  await choose(archive, '3', '12')
  await expect(archive.restore({ kind: 'time', timeMs: 15 * hourMs })).rejects.toThrow('--timeline')
})

test('a timeline without a snapshot leaves the choice open only if none is current', async () => {
  const archive = new SampleArchive()
  await add(archive, '1', 1)
  archive.files.delete((await add(archive, '2', 10, '1')).snapshot)
  expect(await latest(archive)).toEqual(['1', '2'])
  await choose(archive, '1', '')
  expect(await latest(archive)).toEqual(['1'])
})

test.each(['get', 'list'])(
  'a timeline that denies %s matters only if it is not passed over',
  async (method) => {
    const archive = new SampleArchive()
    await add(archive, '1', 1)
    await add(archive, '2', 10, '1')
    await choose(archive, '2', '1')
    let denied = '1'
    const read = archive[method].bind(archive)
    archive[method] = async (name, options) => {
      if (name.includes(id(denied)))
        throw new MetastoreError('backup-denied', `cannot read ${name}`)
      return read(name, options)
    }
    expect(await archive.restore()).toBe('[10] 11 12')
    await expect(archive.restore({ kind: 'latest' }, '1')).rejects.toMatchObject({
      code: 'backup-denied',
    })
    denied = '2'
    await choose(archive, '1', '')
    await expect(archive.restore()).rejects.toThrow('choose one with --timeline')
    expect(await archive.restore({ kind: 'latest' }, '1')).toBe('[1] 2 3')
  },
)

test('a lineage of version 1 stays readable', async () => {
  const archive = new SampleArchive()
  await archive.put(
    'key',
    Buffer.from(
      'TVNBUkNMSU4BAAAA0M4ISn6lVXQxAAAAAAAAAAAAAAB7InBhcmVudCI6ImIiLCJzdXBlcnNlZGVzIjpbImEiLCJiIl0sImtleSI6ImtleSJ9',
      'base64',
    ),
  )
  expect(await readLineage(archive, 'key')).toEqual({ parent: 'b', supersedes: ['a', 'b'] })
})

test('a lineage of version 1 is read', async () => {
  const archive = new SampleArchive()
  const key = timelineLineageKey(id('3'))
  await archive.put(key, readFileSync(new URL('../fixtures/lineage-1.bin', import.meta.url)))
  const lineage = { parent: id('2'), supersedes: [id('1'), id('2')] }
  expect(await readLineage(archive, key)).toEqual(lineage)
})
