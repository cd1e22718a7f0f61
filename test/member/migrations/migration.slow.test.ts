import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { listSegments, replayLog } from '../../../src/consensus/wal/recovery.js'
import { readSegment } from '../../../src/member/migrations/wal-v1-reader.js'
import { MemoryEngine, ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import { InMemoryNetwork } from '../../support/in-memory-network.js'
import { openMemberStore } from '../../support/member-store.js'
import { seededRandom } from '../../support/seeded-random.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import { contentsOf, memberNames, unpackCluster } from './old-cluster.js'
import { digestsOf, filesOf, migrateMember } from './old-member.js'

async function oldMember(engine: string) {
  const folder = await temporaryFolder('migration')
  onTestFinished(folder.remove)
  unpackCluster(engine, folder.path, ['current'])
  return join(folder.path, 'current')
}

async function openMember(engine: string, directory: string, network: InMemoryNetwork) {
  const record = JSON.parse(readFileSync(join(directory, 'member.json'), 'utf8'))
  const memberId = BigInt(`0x${record.memberId}`)
  return openMemberStore(
    {
      engine:
        engine === 'level'
          ? await ReplaceableLevelEngine.open({ folder: join(directory, 'level') })
          : new MemoryEngine(),
      clusterId: BigInt(`0x${record.clusterId}`),
      random: seededRandom(Number(memberId % 1000n)),
    },
    {
      memberId,
      initialVoters: record.founders.map(({ id }) => BigInt(`0x${id}`)),
      storage: { fileSystem: systemFileSystem, directory, segmentBytes: 65_536 },
      transport: network.transport(memberId),
      electionTicks: 50,
    },
  )
}

async function replayOf(directory: string) {
  const segments = await listSegments(systemFileSystem, join(directory, 'log'))
  const log = await replayLog(systemFileSystem, segments, 0, { entries: 0, bytes: 0 })
  return { segments, ...log }
}

function editFile(path: string, edit: (bytes: Buffer) => void): void {
  const bytes = readFileSync(path)
  edit(bytes)
  writeFileSync(path, bytes)
}

describe.each(['level', 'memory'])('a crashed cabc7d8 cluster (%s)', (engine) => {
  test('has the same history, leases and hash on every member after the migration', async () => {
    await using folder = await temporaryFolder('migration')
    const expected = unpackCluster(engine, folder.path)
    const network = new InMemoryNetwork()
    const stores = []
    try {
      for (const name of memberNames) {
        await migrateMember(engine, join(folder.path, name))
        stores.push(await openMember(engine, join(folder.path, name), network))
      }
      await waitFor('a leader', () => stores.every((store) => store.getRaftStatus().leaderId > 0n))
      for (const store of stores) expect(await contentsOf(store)).toEqual(expected)
    } finally {
      await Promise.all(stores.map((store) => store.close()))
    }
  })

  test('is migrated only once', async () => {
    const directory = await oldMember(engine)
    const lines: string[] = []
    const logger = { ...silentLogger, info: (line: string) => lines.push(line), with: () => logger }
    await migrateMember(engine, directory, { logger })
    const migrated = await digestsOf(engine, directory)
    await migrateMember(engine, directory, { logger })
    expect(await digestsOf(engine, directory)).toEqual(migrated)
    expect(lines).toEqual([
      'migrating data from an earlier release',
      'switching to the migrated data',
      'migrated data',
    ])
  })

  test('is left unchanged if startup is aborted', async () => {
    const directory = await oldMember(engine)
    const before = await digestsOf(engine, directory)
    const signal = AbortSignal.abort(new Error('stopped'))
    await expect(migrateMember(engine, directory, { signal })).rejects.toThrow('stopped')
    expect(await digestsOf(engine, directory)).toEqual(before)
  })
})

describe('a log in format 1', () => {
  test('keeps its term and vote, and loses only a torn last write', async () => {
    const [whole, torn] = [await oldMember('memory'), await oldMember('memory')]
    editFile(filesOf(torn, 'log').at(-1), (bytes) => bytes.fill(0, bytes.lastIndexOf('MSWL') + 30))
    const { header } = await readSegment(systemFileSystem, filesOf(whole, 'log').at(-1))
    await migrateMember('memory', whole)
    await migrateMember('memory', torn)
    const [expected, found] = [await replayOf(whole), await replayOf(torn)]
    expect(found.replay.lastPosition.index).toBe(expected.replay.lastPosition.index - 1)
    expect(found.tornTail).toBeUndefined()
    const { term, vote } = header.hardState
    expect(term).toBeGreaterThan(0)
    expect(found.replay.currentHardState).toMatchObject({ term, vote })
  })

  test.each([
    ['a full segment', 0],
    ['the last segment, before other writes', -1],
  ])('is rejected and left unchanged if a write in %s is corrupt', async (_, at) => {
    const directory = await oldMember('memory')
    editFile(filesOf(directory, 'log').at(at), (bytes) => bytes.fill(0, 4096, 4096 + 64))
    const before = await digestsOf('memory', directory)
    await expect(migrateMember('memory', directory)).rejects.toMatchObject({ code: 'log-corrupt' })
    expect(await digestsOf('memory', directory)).toEqual(before)
  })

  test('is rejected if a segment is missing', async () => {
    const directory = await oldMember('memory')
    rmSync(filesOf(directory, 'log')[1])
    await expect(migrateMember('memory', directory)).rejects.toThrow(/segment \d+ is missing/)
  })
})

test('a corrupt snapshot is skipped unless it is the only one', async () => {
  const damage = (path: string) => editFile(path, (bytes) => bytes.fill(7, 200, 210))
  const [one, all] = [await oldMember('memory'), await oldMember('memory')]
  const [older, newer] = filesOf(one, 'snapshots')
  damage(newer)
  const before = [readFileSync(older), readFileSync(newer)]
  await migrateMember('memory', one)
  expect(readFileSync(older).length).toBeLessThan(before[0].length)
  expect(readFileSync(newer).equals(before[1])).toBe(true)

  for (const path of filesOf(all, 'snapshots')) damage(path)
  await expect(migrateMember('memory', all)).rejects.toMatchObject({ code: 'data-corrupt' })
})

test('a database with a missing change is rejected and left unchanged', async () => {
  const directory = await oldMember('level')
  const level = await ReplaceableLevelEngine.open({ folder: join(directory, 'level') })
  const view = level.view()
  const scan = view.scan({ gte: 'h', lt: 'i' })
  const [{ key }] = await scan.next(1)
  scan.close()
  view.close()
  level.commit(new Map([[key, undefined]]), level.durablePosition)
  await level.flush()
  await level.close()
  const before = await digestsOf('level', directory)
  await expect(migrateMember('level', directory)).rejects.toMatchObject({ code: 'data-corrupt' })
  expect(await digestsOf('level', directory)).toEqual(before)
})
