import { expect, test } from 'vitest'
import { configurationOf, initialHardState } from '../../../src/consensus/raft/index.js'
import { type GroupWrite, SharedLog } from '../../../src/consensus/wal/shared-log.js'
import { seededRandom } from '../../support/seeded-random.js'
import { MemoryFiles } from '../driver/memory-files.js'
import { directory, entries, plain, segmentName } from './wal-fixture.js'

function open(fileSystem: MemoryFiles) {
  return SharedLog.open({ fileSystem, directory, memberId: 7n, random: seededRandom(1) })
}

function write(written: Partial<GroupWrite>): GroupWrite {
  return { entries: [], hardState: undefined, mustSync: true, ...written }
}

function checkpoint(index: number, text: string, replacesLog = false) {
  const snapshot = { index, term: 1, configuration: configurationOf([7n]) }
  return { snapshot, state: Buffer.from(text), replacesLog }
}

test('each group recovers its log from its last checkpoint', async () => {
  const files = new MemoryFiles()
  const { log } = await open(files)
  const hardState = { ...initialHardState, term: 3 }
  await Promise.all([
    log.append(1n, write({ checkpoint: checkpoint(0, 'new'), entries: entries(1, 5) })),
    log.append(2n, write({ checkpoint: checkpoint(1, 'two'), hardState })),
    log.append(3n, write({ checkpoint: checkpoint(0, 'gone') })),
  ])
  await log.append(1n, write({ checkpoint: checkpoint(3, 'one') }))
  await log.append(2n, write({ entries: entries(2, 4) }))
  await log.append(2n, write({ entries: entries(3, 3, 2) }))
  await log.append(2n, write({ checkpoint: checkpoint(9, 'sent', true), entries: entries(10, 10) }))
  await log.remove(3n)
  await log.close()
  const { groups, removed } = await open(files)
  const found = [...groups].map(([id, group]) => {
    return [id, `${group.checkpoint.state}`, group.hardState.term, plain(group.entries)]
  })
  expect(found).toEqual([
    [1n, 'one', 0, plain(entries(4, 5))],
    [2n, 'sent', 3, plain(entries(10, 10))],
  ])
  expect(removed).toEqual(new Set([3n]))
})

test('an unsynced append still waits for earlier appends', async () => {
  const files = new MemoryFiles()
  const { log } = await open(files)
  const done: string[] = []
  const first = write({ checkpoint: checkpoint(0, ''), entries: entries(1, 1) })
  const both = [
    log.append(1n, first).then(() => done.push('entries')),
    log.append(1n, write({ mustSync: false })).then(() => done.push('commit index')),
  ]
  await Promise.resolve()
  expect(done).toEqual([])
  await Promise.all(both)
  expect(done).toEqual(['entries', 'commit index'])
})

test('groups that append at the same time share one write', async () => {
  const files = new MemoryFiles()
  const { log } = await open(files)
  files.trace.length = 0
  const first = write({ checkpoint: checkpoint(0, ''), entries: entries(1, 1) })
  await Promise.all([1n, 2n, 3n].map((id) => log.append(id, first)))
  const isWrite = (step: string) => step.startsWith(`write ${segmentName(1)}`)
  expect(files.trace.filter(isWrite)).toHaveLength(1)
})

test('corruption is reported with file and offset', async () => {
  const files = new MemoryFiles()
  const { log } = await open(files)
  await log.append(1n, write({ checkpoint: checkpoint(0, ''), entries: entries(1, 5) }))
  await log.close()
  const bytes = files.bytes(segmentName(1))
  bytes[4200] = (bytes[4200] ?? 0) ^ 1
  await expect(open(files)).rejects.toMatchObject({
    code: 'log-corrupt',
    message: expect.stringContaining(`${segmentName(1)} at offset 4096`),
  })
})

test.each([
  ['ENOSPC', 'no-space'],
  ['EIO', 'disk-failed'],
])('after %s, pending and later appends reject with %s', async (systemCode, code) => {
  const files = new MemoryFiles()
  const { log } = await open(files)
  const first = write({ checkpoint: checkpoint(0, '') })
  files.failure = () => Object.assign(new Error(systemCode), { code: systemCode })
  const appends = [log.append(1n, first)]
  // The first batch has started, so the next append waits in a second one.
  await Promise.resolve()
  appends.push(log.append(2n, first))
  await Promise.allSettled(appends)
  files.failure = () => undefined
  appends.push(log.append(3n, first), log.remove(1n))
  const rejected = { status: 'rejected', reason: { code } }
  expect(await Promise.allSettled(appends)).toMatchObject(appends.map(() => rejected))
  await log.close()
  expect((await open(files)).groups.size).toBe(0)
})
