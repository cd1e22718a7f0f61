import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createLevelDatabase } from '../../src/store/engine/level/level-database.js'
import { ReplaceableLevelEngine } from '../../src/store/engine/level/replaceable-level-engine.js'
import { KeyValueState, Sweeper } from '../../src/store/mvcc/index.js'
import {
  changeRow,
  infoBlockRow,
  leaseRow,
  metaRow,
  reasonRow,
  roleRow,
  userRow,
} from '../../src/store/mvcc/rows/rows.js'
import { RangeRequest, RevisionInfo } from '../../src/wire/index.js'
import { TemporaryFolders } from '../support/level-engine.js'
import { applyAll } from './mvcc/apply-commands.js'
import { bytes, operation } from './mvcc/state-harness.js'

const noPause = () => Promise.resolve()
const folders = new TemporaryFolders()
const lastRevision = 300
/** The revision whose rows are damaged. Its key is written once, and its info is in block 0. */
const victim = 50
let original: string

async function fill(folder: string, isStamped: boolean): Promise<void> {
  const engine = await ReplaceableLevelEngine.open({ folder })
  const state = await KeyValueState.open(engine)
  await applyAll(state, operation.grant(7n))
  for (let revision = 2; revision <= lastRevision; revision++) {
    const command = operation.put(revision < 100 && revision > 2 ? `k${revision}` : 'k', 'v', 0n)
    const reason = revision === victim ? 'why' : ''
    if (isStamped) command.stamp = RevisionInfo.create({ timeMs: revision, reason })
    await applyAll(state, command)
  }
  await engine.close()
}

beforeAll(async () => {
  original = await folders.make()
  await fill(original, true)
})
afterAll(() => folders.removeAll())

/** Opens a copy of the state, and returns the database below it too. */
async function open(source = original) {
  const databases: ReturnType<typeof createLevelDatabase>[] = []
  const engine = await ReplaceableLevelEngine.open({
    folder: await folders.copyOf(source),
    createDatabase: (folder, tuning) => {
      databases.push(createLevelDatabase(folder, tuning))
      return databases[0]
    },
  })
  onTestFinished(() => engine.close())
  const state = await KeyValueState.open(engine, { rowCacheBytes: 0 })
  // Rows that only scans read, and whose contents do not matter here.
  const others = [userRow('u'), roleRow('r')].map((row) => [row, bytes('x')] as const)
  engine.commit(new Map(others), state.appliedIndex)
  await engine.flush()
  const failures: string[] = []
  engine.onFailure(({ code }) => failures.push(code))
  return { engine, state, failures, database: databases[0] }
}

type Opened = Awaited<ReturnType<typeof open>>

async function drain(source: { close(): void }, chunks: AsyncIterable<unknown>): Promise<void> {
  try {
    for await (const _ of chunks);
  } finally {
    source.close()
  }
}

const backup =
  (part: 'changes' | 'leases' | 'revisionInfos') =>
  ({ state }: Opened) => {
    const contents = state.capture(noPause)
    return drain(contents, contents[part]())
  }
const range = (key: string, end = '') =>
  RangeRequest.create({ key: bytes(key), rangeEnd: bytes(end) })

const readers = {
  get: ({ state }: Opened) => state.range(range(`k${victim}`)),
  'short range': ({ state }: Opened) => state.range(range('k50', 'k52')),
  'long range': ({ state }: Opened) => state.range(range('k', 'l')),
  watch: ({ state }: Opened) => state.read(2, lastRevision, { maxRows: 1000, maxBytes: 1e6 }),
  history: ({ state }: Opened) =>
    state.scan({ fromRevision: 2, toRevision: lastRevision, visit: () => true }),
  'revision info': ({ state }: Opened) => state.revisionInfo(victim),
  'time lookup': ({ state }: Opened) => state.revisionTimes.revisionAt(victim),
  'backup of changes': backup('changes'),
  'backup of leases': backup('leases'),
  'backup of info': backup('revisionInfos'),
  HashKV: ({ state }: Opened) => state.hashKeyValues(0, noPause),
  hash: ({ state }: Opened) => state.hashAll(noPause),
  snapshot: ({ state }: Opened) => {
    const rows = state.captureRows()
    return drain(rows, rows.chunks)
  },
  sweep: async ({ state, engine }: Opened) => {
    await applyAll(state, operation.compact(lastRevision))
    await new Sweeper(engine, state, noPause).sweep()
  },
}
type Reader = keyof typeof readers

const ofChanges: Reader[] = [
  'get',
  'short range',
  'long range',
  'watch',
  'history',
  'backup of changes',
  'HashKV',
  'hash',
  'snapshot',
]
const ofInfo: Reader[] = ['revision info', 'backup of info', 'snapshot']
const pairs = (kind: string, row: string, names: readonly Reader[]) =>
  names.map((reader) => ({ kind, row, reader }))
const requiredRows = [
  ...pairs('change', changeRow(victim, 0), ofChanges),
  ...pairs('info block', infoBlockRow(0), [...ofInfo, 'time lookup']),
  ...pairs('reason', reasonRow(victim), ofInfo),
]

async function expectCorruption(opened: Opened, reader: Reader): Promise<void> {
  await expect(async () => readers[reader](opened)).rejects.toMatchObject({ code: 'data-corrupt' })
  expect(opened.failures).toEqual(['data-corrupt'])
}

describe('the engine fails', () => {
  test.each([
    ...requiredRows,
    ...pairs('info block', infoBlockRow(0), ['sweep']),
    ...pairs('lease', leaseRow(7n), ['backup of leases', 'hash', 'snapshot']),
    ...pairs('user', userRow('u'), ['hash', 'snapshot']),
    ...pairs('role', roleRow('r'), ['hash', 'snapshot']),
    ...pairs('meta', metaRow, ['snapshot']),
  ])('when $reader reads a flipped bit in the $kind row', async ({ row, reader }) => {
    const opened = await open()
    const stored = (await opened.database.get(row)) as Buffer
    stored[stored.length >> 1] ^= 1
    await opened.database.put(row, stored)
    await expectCorruption(opened, reader)
  })

  test.each(requiredRows)('when $reader misses the $kind row', async ({ row, reader }) => {
    const opened = await open()
    await opened.database.del(row)
    await expectCorruption(opened, reader)
  })

  test.each<Reader>([...ofInfo.slice(0, 2), 'sweep'])(
    'when %s cannot decode an info block',
    async (reader) => {
      const opened = await open()
      opened.engine.commit(new Map([[infoBlockRow(0), Buffer.of(0x80)]]), opened.state.appliedIndex)
      await expectCorruption(opened, reader)
    },
  )
})

describe('the engine does not fail', () => {
  test.each([
    ['LEVEL_IO_ERROR', 'IO error: /data/000005.ldb: Too many open files'],
    ['LEVEL_IO_ERROR', 'IO error: /data/000005.ldb: Input/output error'],
    ['LEVEL_CORRUPTION', 'Corruption: /data/000005.ldb: No space left on device'],
  ])('on %s: %s', async (code, message) => {
    const opened = await open()
    const fail = () => {
      throw Object.assign(new Error(message), { code })
    }
    const iterator = () => ({ nextv: async () => fail(), close: noPause })
    const broken = { getSync: fail, _getSync: fail, getMany: fail, iterator }
    Object.assign(opened.database, broken)
    const { sweep: _, ...reads } = readers
    for (const read of Object.values(reads)) {
      await expect(async () => read(opened)).rejects.toMatchObject({ code: 'disk-failed' })
    }
    for (const name of Object.keys(broken)) Reflect.deleteProperty(opened.database, name)
    await readers['long range'](opened)
    expect(opened.failures).toEqual([])
  })

  test('on a gap in history that a restored backup may have had', async () => {
    const folder = await folders.make()
    await fill(folder, false)
    const opened = await open(folder)
    await opened.database.del(changeRow(victim, 0))
    await expect(readers.watch(opened)).rejects.toMatchObject({ code: 'data-corrupt' })
    expect(opened.failures).toEqual([])
  })
})
