import { dirname } from 'node:path'
import { describe, expect, test } from 'vitest'
import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { readEtcdFiles } from '../../../src/member/data-directory/import-record.js'
import { install, installData } from '../../../src/member/data-directory/install.js'
import { inspectDisk } from '../../../src/member/decide/inspect-disk.js'
import { etcdStartOn } from '../../sim/check/etcd-guard.js'
import { SimulatedDisk } from '../../sim/simulated-disk.js'
import { seededRandom } from '../../support/seeded-random.js'

const identityOf = (name: string) =>
  ({
    engine: 'level',
    clusterId: 1n,
    memberId: BigInt(name.length),
    name,
    initialMembers: [],
  }) as const

/** A member's directories on a simulated disk, whose process can die at any operation. */
class Volume {
  readonly files: SimulatedDisk
  readonly location
  readonly logDirectory: string
  #survives = () => true

  constructor(walDirectory: string | undefined, seed = 1) {
    const schedule = (_delayMs, callback) => {
      if (this.#survives()) callback()
      return { cancel: () => {} }
    }
    const files = new SimulatedDisk({ nowMs: () => 0, schedule }, seededRandom(seed))
    const lock = async () => ({ extendTo: async () => true, close: async () => {} })
    const disk = {
      fileSystem: files,
      lock,
      lockFile: lock,
      checkWritable: async () => {},
      modifiedMs: async (path) => files.file(path).modifiedMs,
      setModifiedMs: async (path, dateMs) => {
        if (await files.exists(path)) files.file(path).modifiedMs = dateMs
      },
    }
    this.files = files
    this.location = { disk, dataDirectory: '/data', walDirectory, engine: 'level' }
    this.logDirectory = walDirectory ?? '/data'
  }

  /** Returns whether `work` finished before `isLast` stopped it. */
  runUntil(isLast: () => boolean, work: () => Promise<unknown>): Promise<boolean> {
    return new Promise<boolean>((resolve, reject) => {
      this.#survives = () => {
        if (!isLast()) return true
        resolve(false)
        return false
      }
      work().then(() => resolve(true), reject)
    }).finally(() => {
      this.#survives = () => true
    })
  }

  /** Durably writes a file. `WAL` stands for the log's directory. */
  async write(name: string, text = ''): Promise<void> {
    const path = name.replace('WAL', this.logDirectory)
    await this.files.makeDirectory(dirname(path))
    await (await this.files.open(path, 'create')).writeSynced(Buffer.from(text), 0)
    for (let at = path; at !== '/'; at = dirname(at)) await this.files.syncDirectory(dirname(at))
  }

  async writeEtcdFiles(): Promise<void> {
    await this.write('/data/member/snap/db', 'database')
    await this.write(`${this.location.walDirectory ?? '/data/member/wal'}/0-0.wal`, 'log')
    await this.write('/data/config', 'a file of the installer')
  }

  load(name: string, options = {}, afterwards = async () => {}): Promise<void> {
    const fill = async () => {
      for (const path of this.filesOf(name)) await this.write(path)
      await afterwards()
    }
    const work = async (create, scratch) => {
      expect(await this.files.list(scratch)).toEqual([])
      await this.write(`${scratch}/replay.data`)
      await create(identityOf(name), fill)
    }
    return installData(this.location, work, options)
  }

  async import(name: string): Promise<void> {
    return this.load(name, { imported: await readEtcdFiles(this.location) })
  }

  async loadAlmost(): Promise<void> {
    const isFilled = () => this.files.has(this.filesOf('stale')[1])
    const isLast = () =>
      this.location.walDirectory ? this.files.has(`${this.logDirectory}/member.json`) : isFilled()
    expect(await this.runUntil(isLast, () => this.load('stale'))).toBe(false)
  }

  async importAndLose(): Promise<void> {
    await this.writeEtcdFiles()
    await this.import('old')
    for (const name of ['member.json', 'level', 'log', 'snapshots', 'restoring']) {
      for (const directory of ['/data', this.logDirectory]) this.files.erase(`${directory}/${name}`)
    }
  }

  filesOf(name: string, copy = ''): string[] {
    return [`/data${copy}/level/${name}.data`, `${this.logDirectory}${copy}/log/${name}.data`]
  }

  /** The kind of the directories or, if they have data, their member's name. */
  async state(): Promise<string> {
    const found = await inspectDisk(this.location)
    return found.kind === 'data' ? found.identity.name : found.kind
  }

  async expectOnly(paths: string[]): Promise<void> {
    expect((await DataDirectory.open(this.location)).identity.name).toBe('newest')
    const all = this.files.filesUnder('')
    expect(all.filter((path) => /\.data$|member\.json\.new|setting-aside/.test(path))).toEqual(
      paths.sort(),
    )
  }
}

const create = (volume: Volume, options = {}) =>
  install(volume.location, identityOf('newest'), options)
const restore = (volume: Volume) => volume.load('newest')
const loaded = (volume: Volume) => volume.filesOf('newest')
const setAside = (volume: Volume) => volume.filesOf('old', '/set-aside/1')

/** `states` are all that a crash may leave before the new member exists. */
const installs = [
  { name: 'a first start', run: create, states: ['empty'], files: () => [] },
  { name: 'a restore', run: restore, states: ['empty', 'interrupted'], files: loaded },
  {
    name: 'a repeated restore',
    prepare: (volume) => volume.loadAlmost(),
    run: restore,
    states: ['interrupted'],
    files: loaded,
  },
  {
    name: 'a join after an unfinished restore',
    prepare: (volume) => volume.loadAlmost(),
    run: create,
    states: ['interrupted'],
    files: () => [],
  },
  {
    name: 'a restore that fails at first',
    run: (volume) =>
      volume.load('stale', {}, () => Promise.reject(new Error('bad'))).catch(() => restore(volume)),
    states: ['empty', 'interrupted'],
    files: loaded,
  },
  {
    name: 'a replacement',
    prepare: (volume) => volume.load('old'),
    run: (volume) => create(volume, { setsAside: 'other' }),
    states: ['old', 'empty'],
    files: setAside,
  },
  {
    name: 'an import',
    prepare: (volume) => volume.writeEtcdFiles(),
    run: (volume) => volume.import('newest'),
    states: ['etcd'],
    files: loaded,
  },
  {
    name: 'a restore after imported data was lost',
    prepare: (volume) => volume.importAndLose(),
    run: restore,
    states: ['imported-data-lost', 'interrupted'],
    files: loaded,
  },
]

describe.each([undefined, '/wal', '/data/wal'])('with WAL directory %s', (wal) => {
  describe.each(['endProcess', 'losePower'] as const)('%s at every disk operation', (fault) => {
    test.each(installs)('of $name', async ({ prepare, run, states, files }) => {
      const seen = new Set<string>()
      for (let step = 0, isDone = false; !isDone; step++) {
        const volume = new Volume(wal, step)
        await prepare?.(volume)
        let left = step
        isDone = await volume.runUntil(
          () => left-- === 0,
          () => run(volume),
        )
        volume.files[fault]()
        const state = await volume.state()
        seen.add(state)
        if (!isDone && state !== 'newest') await run(volume)
        // A temporary file that a power loss brings back can be set aside with the old data.
        volume.files.erase('/data/set-aside/1/restoring')
        await volume.expectOnly(files(volume))
        volume.files.losePower()
        await volume.expectOnly(files(volume))
      }
      expect([...seen]).toEqual([...states, 'newest'])
    })
  })

  describe('recovers from what an earlier release left of', () => {
    test.each([
      ['a first start', 'empty', ['WAL/member.json.new']],
      ['a replay', 'interrupted', ['/data/restoring/lock/LOCK', '/data/restoring/scratch/a.data']],
      ['a restore', 'interrupted', ['/data/restoring/member.json', 'WAL/restoring/log/a.data']],
      [
        'the move of a restore',
        'interrupted',
        [
          '/data/restoring/member.json',
          '/data/restoring/level/a.data',
          'WAL/restoring/lock/LOCK',
          'WAL/log/a.data',
          ...(wal ? ['WAL/member.json'] : []),
        ],
      ],
    ])('%s', async (_, state, paths) => {
      const volume = new Volume(wal)
      for (const path of paths) await volume.write(path)
      expect(await volume.state()).toBe(state)
      await restore(volume)
      await volume.expectOnly(loaded(volume))
    })

    test.each(['/data/setting-aside-1', 'WAL/discarded'])('a replacement: %s', async (marker) => {
      const volume = new Volume(wal)
      await volume.load('old')
      await volume.write(marker)
      expect(await volume.state()).toBe('empty')
      await create(volume)
      await volume.expectOnly(setAside(volume))
    })

    test('an import', async () => {
      const volume = new Volume(wal)
      await volume.writeEtcdFiles()
      const { digest, modifiedMs } = await readEtcdFiles(volume.location)
      const record = JSON.stringify({ formatVersion: 1, isComplete: false, digest, modifiedMs })
      for (const path of new Set(['/data', volume.logDirectory]))
        await volume.write(`${path}/etcd-import.json`, record)
      for (const path of volume.filesOf('stale')) await volume.write(path)
      expect(await volume.state()).toBe('etcd')
      await volume.import('newest')
      await volume.expectOnly(loaded(volume))
    })
  })

  test.each(['WAL/log/notes', '/data/restoring/notes'])(
    "an import keeps somebody's %s, and runs once that is gone",
    async (path) => {
      const volume = new Volume(wal)
      await volume.writeEtcdFiles()
      await volume.write(path)
      const before = volume.files.copy('')
      await expect(volume.state()).rejects.toThrow('away first')
      await expect(volume.import('newest')).rejects.toThrow('away first')
      expect(volume.files.copy('')).toEqual(before)
      volume.files.erase(dirname(path.replace('WAL', volume.logDirectory)))
      await volume.import('newest')
      await volume.expectOnly(loaded(volume))
    },
  )

  test('only an install with data removes loss markers', async () => {
    const volume = new Volume(wal)
    await volume.write('/data/data-lost-0000000000000002')
    await create(volume)
    await create(volume, { setsAside: 'other' })
    expect(volume.files.has('/data/data-lost-0000000000000002')).toBe(true)
    await volume.load('newest', { setsAside: 'other' })
    expect(volume.files.has('/data/data-lost-0000000000000002')).toBe(false)
  })
})

describe.each([undefined, '/wal', '/data/wal', '/data/member/wal'])(
  'etcd with WAL in %s',
  (wal) => {
    test.each(['endProcess', 'losePower'] as const)(
      'has its data until an import commits, and exits once a member runs: %s at every operation',
      async (fault) => {
        const seen = new Set<string>()
        for (let step = 0, isDone = false; !isDone; step++) {
          const volume = new Volume(wal, step)
          await volume.writeEtcdFiles()
          let left = step
          isDone = await volume.runUntil(
            () => left-- === 0,
            () => volume.import('newest'),
          )
          volume.files[fault]()
          const state = await volume.state()
          seen.add(`${state}: ${etcdStartOn(volume.files, '/data')}`)
          if (state === 'etcd') await volume.import('newest')
          await volume.expectOnly(loaded(volume))
          volume.files.losePower()
          expect(etcdStartOn(volume.files, '/data')).toBe('exits')
        }
        expect([...seen]).toEqual(['etcd: serves', 'newest: serves', 'newest: exits'])
      },
    )

    test('starts after a failed import, but not after imported data is set aside', async () => {
      const volume = new Volume(wal)
      await volume.writeEtcdFiles()
      const imported = await readEtcdFiles(volume.location)
      const failing = volume.load('stale', { imported }, () => Promise.reject(new Error('bad')))
      await expect(failing).rejects.toThrow('bad')
      expect(etcdStartOn(volume.files, '/data')).toBe('serves')
      await volume.import('old')
      await create(volume, { setsAside: 'other' })
      expect(etcdStartOn(volume.files, '/data')).toBe('exits')
    })
  },
)

test('imported data that a member has run on is never taken for leftovers', async () => {
  const volume = new Volume(undefined)
  await volume.writeEtcdFiles()
  await volume.import('old')
  volume.files.erase('/data/member.json')
  for (const name of ['min-version', 'restoring/member.json']) await volume.write(`/data/${name}`)
  await expect(volume.state()).rejects.toMatchObject({ code: 'data-lost' })
  await expect(restore(volume)).rejects.toThrow('away first')
})

test("an unfinished restore does not start with another member's WAL directory", async () => {
  const volume = new Volume('/wal')
  await volume.load('old')
  volume.files.erase('/data')
  await volume.write('/data/restoring/scratch/replay')
  await expect(volume.state()).rejects.toThrow('unfinished restore')
})
