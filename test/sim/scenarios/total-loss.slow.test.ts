// Complications of losing every volume, despite which a cluster with the chart's flags restores itself.

import { expect, test } from 'vitest'
import { currentKey, readCatalogue } from '../../../src/archive/format/index.js'
import { restoreSpaceBytes } from '../../../src/archive/replay/index.js'
import { peerUrlOf, SimulatedCluster } from '../simulated-cluster.js'
import { readerOf } from '../world/bucket.js'
import { simulatedChartFlags } from './chart-flags.js'
import { put, read } from './requests.js'

const three = ['a', 'b', 'c']
const archiveMs = 8000

async function backedUp(names: readonly string[], ...common: string[]) {
  const cluster = new SimulatedCluster({ names, tuning: { storage: { segmentBytes: 1 << 15 } } })
  const flagsOf = (name: string, listed = names) => [
    ...simulatedChartFlags(name, listed),
    ...common,
  ]
  const startAll = async (extra = (_name: string): string[] => []) => {
    for (const name of names) cluster.launch(name, [...flagsOf(name), ...extra(name)])
    await cluster.converged(names)
  }
  const archive = async (value: string, name = 'a') => {
    await put(cluster, name, 'key', value)
    await cluster.advance(archiveMs)
  }
  const loseAll = () => {
    for (const name of cluster.running) cluster.wipeDisk(name)
  }
  await startAll()
  await archive('kept')
  return { cluster, flagsOf, startAll, archive, loseAll }
}

async function basesOf({ bucket }: SimulatedCluster) {
  const { timelines } = await readCatalogue(readerOf(bucket.objects))
  return timelines.at(-1).periods.at(-1).bases
}

function problemsOf(cluster: SimulatedCluster, name: string): string[] {
  const { findings } = cluster.machine(name).port.services.statuses.own().problems
  return findings.map(({ id }) => id)
}

test('an abandoned member has written to the backup', async () => {
  const { cluster, flagsOf, startAll, archive, loseAll } = await backedUp(['a'])
  const old = cluster.addIsolatedMachine('old')
  old.disk = cluster.machine('a').disk
  loseAll()
  const flags = [...cluster.flagsOf('a'), ...flagsOf('a')]
  await startAll()
  await archive('restored')
  old.start(flags)
  await cluster.converged(['old'])
  await archive('abandoned', 'old')
  expect(problemsOf(cluster, 'old')).toContain('backup-not-current')
  await cluster.advance(archiveMs)
  expect(problemsOf(cluster, 'a')).toContain('backup-not-current')
  await cluster.stop('old')
  cluster.bucket.objects.delete(currentKey)
  await cluster.advance(archiveMs)
  loseAll()
  await startAll()
  expect(await read(cluster, 'a', 'key')).toBe('restored')
})

test.for(three)('only member %s sees the newest segment', async (informed) => {
  const { cluster, startAll, archive, loseAll } = await backedUp(three)
  await archive('newest')
  loseAll()
  const { bucket } = cluster
  const newest = [...bucket.objects.keys()].findLast((name) => name.endsWith('.seg'))
  bucket.hides = (name, machine) => machine !== informed && name === newest
  await startAll()
  for (const name of three) expect(await read(cluster, name, 'key')).toBe('newest')
})

test('the newest snapshot keeps failing', async () => {
  const { cluster, startAll, archive, loseAll } = await backedUp(['a'], '--backup-every=20s')
  while ((await basesOf(cluster)).length < 2) await archive('kept')
  await archive('newest')
  loseAll()
  const { snapshot } = (await basesOf(cluster)).at(-1)
  cluster.bucket.readError = (name) => (name === snapshot ? 'backup-unreachable' : undefined)
  await startAll()
  expect(await read(cluster, 'a', 'key')).toBe('newest')
})

test.for(['memory', 'level'] as const)(
  'the data has grown, and the volume is as small as the estimate (%s)',
  async (engine) => {
    const { cluster, startAll, archive, loseAll } = await backedUp(['a'], `--engine=${engine}`)
    for (let count = 0; count < 8; count++)
      await put(cluster, 'a', `large-${count}`, 'x'.repeat(2 ** 18))
    await archive('newest')
    const sizes = { engine, peakBytes: cluster.store('a').status.storedBytes }
    loseAll()
    const { disk } = cluster.machine('a')
    disk.capacityBytes = restoreSpaceBytes({ bases: (await basesOf(cluster)).toReversed() }, sizes)
    disk.countsRows = true
    await startAll()
    await put(cluster, 'a', 'first', 'write')
    expect(await read(cluster, 'a', 'key')).toBe('newest')
  },
)

test.for(['a', 'c', 'abc'])('--replace is still set on %s', async (names) => {
  const { cluster, startAll, loseAll } = await backedUp(three)
  loseAll()
  await startAll((name) => (names.includes(name) ? [`--replace=${name}`] : []))
  for (const name of three) expect(await read(cluster, name, 'key')).toBe('kept')
})

test('a list of mostly removed members is reported, and the member restores once it is updated', async () => {
  const { cluster, flagsOf, archive, loseAll } = await backedUp(['a'])
  for (const name of ['b', 'c']) {
    await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf(name)] }))
    const listed = three.slice(0, three.indexOf(name) + 1)
    await cluster.start(name, [...flagsOf(name, listed), '--initial-cluster-state=new'])
    await cluster.advance(archiveMs)
  }
  for (const name of ['a', 'b']) {
    await cluster.complete(cluster.store('c').cluster.removeMember({ id: cluster.idOf(name) }))
    await cluster.exited(name)
    await cluster.converged()
  }
  await archive('alone', 'c')
  expect(problemsOf(cluster, 'c')).toContain('initial-cluster-outdated')
  const updated = [...flagsOf('c', ['c']), '--initial-cluster-state=new']
  await cluster.stop('c')
  await cluster.start('c', updated)
  await cluster.advance(archiveMs)
  expect(problemsOf(cluster, 'c')).toEqual([])
  loseAll()
  await cluster.start('c', updated)
  expect(await read(cluster, 'c', 'key')).toBe('alone')
})
