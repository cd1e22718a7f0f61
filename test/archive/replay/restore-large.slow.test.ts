import { cpSync } from 'node:fs'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openTarget } from '../../../src/archive/target/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import { restoredPosition } from '../../../src/consensus/driver/index.js'
import { defaultRaise } from '../../../src/extras/backup/restore/restored-revision.js'
import { readRows } from '../../../src/store/mvcc/rows/row-reader.js'
import { isChangeRow, quotaRow } from '../../../src/store/mvcc/rows/rows.js'
import { system } from '../../../src/system/index.js'
import { Command, SetQuota } from '../../../src/wire/index.js'
import { operation } from '../../store/mvcc/state-harness.js'
import { createMetastore } from '../../support/embedded-server.js'
import { restoreArchive } from '../../support/restore-archive.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { ArchivedState, at } from '../archived-state.js'

const valueOfPut = (count: number) => `${count} `.padEnd(2 ** 20, 'x')

/** Archives 48 puts of 1 MiB, which a replay does not keep in memory. */
async function setUp(keys: number) {
  const folder = await temporaryFolder('large-restore')
  const target = await openTarget(`${folder.path}/archive`)
  const cluster = await ArchivedState.open(target)
  await cluster.segment(
    operation.grant(7n),
    Command.create({ setQuota: SetQuota.create({ bytes: 1e9 }) }),
  )
  for (let count = 0; count < 48; count++) {
    await cluster.segment(at(1 + count, operation.put(`k${count % keys}`, valueOfPut(count), 0n)))
    if (count === 44) await cluster.base()
  }
  await cluster.segment(at(50, operation.deleteRange('k0', '')))
  const dataDirectory = `${folder.path}/data`
  const steps = new Set<string>()
  const restore = (
    openEngine = system.disk.openEngine,
    directory = dataDirectory,
    keepsHistory = true,
  ) =>
    restoreArchive(`${folder.path}/archive`, directory, {
      environment: { ...system, disk: { ...system.disk, openEngine } },
      // Watches on an unrelated copy must not resume, so the history is dropped.
      otherCopies: () => (keepsHistory ? [] : [{ revision: 60, timeMs: 60, isUnrelated: true }]),
      onProgress: (step) => steps.add(step),
    })
  return { ...folder, dataDirectory, restore, steps }
}

async function rowsIn(dataDirectory: string): Promise<string[]> {
  const engine = await system.disk.openEngine({ folder: `${dataDirectory}/level` })
  expect(engine.durablePosition).toBe(restoredPosition.index)
  const keys: string[] = []
  for await (const rows of readRows(engine.view(), { gte: '', lt: undefined })) {
    keys.push(...rows.map(({ key }) => key))
  }
  await engine.close()
  return keys
}

test.each([
  {
    name: 'a few keys leave their history behind',
    keys: 4,
    keepsHistory: false,
    changes: 4,
    databases: 2,
  },
  { name: 'much data is written once', keys: 40, keepsHistory: false, changes: 40, databases: 1 },
  { name: 'kept history is written once', keys: 4, keepsHistory: true, changes: 50, databases: 1 },
])('$name', async ({ keys, keepsHistory, changes, databases }) => {
  await using set = await setUp(keys)
  let opened = 0
  const restored = await set.restore(
    (options) => {
      opened++
      return system.disk.openEngine(options)
    },
    set.dataDirectory,
    keepsHistory,
  )
  expect([opened, restored.leases]).toEqual([databases, 1])
  expect(set.steps.has('scanning')).toBe(databases === 1)
  const rows = await rowsIn(set.dataDirectory)
  expect(rows.filter(isChangeRow)).toHaveLength(changes)
  expect(rows).not.toContain(quotaRow)
  for (const start of [1, 2]) {
    await using server = await createMetastore({ dataDirectory: set.dataDirectory })
    const { header } = await server.store.put({ key: Buffer.from('new'), value: Buffer.from('') })
    expect(header.revision).toBe(50 + defaultRaise + start)
    const { kvs } = await server.store.range({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') })
    expect(kvs.map(({ value, modRevision }) => `${value}` === valueOfPut(modRevision - 2))).toEqual(
      Array(keys - 1).fill(true),
    )
  }
})

test('a restore that fills the disk says what it needs, and can be repeated', async () => {
  await using set = await setUp(4)
  await expect(
    set.restore(() => Promise.reject(new MetastoreError('no-space'))),
  ).rejects.toMatchObject({
    code: 'no-space',
    message: expect.stringMatching(/needs about [1-3]\d\d MiB free .* a quota applies/),
  })
  expect((await set.restore()).replayed.revision).toBe(50)
})

test("a restore that is killed as it moves the replay's database starts no member, and can be repeated", async () => {
  await using set = await setUp(4)
  const files = system.disk.fileSystem
  const rename = files.rename.bind(files)
  // A copy has what a kill would leave, without the cleanup that follows an error.
  const keepAs = (name: string) =>
    cpSync(set.dataDirectory, `${set.path}/${name}`, { recursive: true })
  const spy = vi.spyOn(files, 'rename').mockImplementation(async (from, to) => {
    if (to !== `${set.dataDirectory}/level`) return rename(from, to)
    keepAs('before')
    await rename(from, to)
    keepAs('after')
  })
  onTestFinished(() => spy.mockRestore())
  await set.restore()
  // The last row is at the raised revision, which each restore raises further.
  const changesIn = async (directory: string) =>
    (await rowsIn(directory)).filter(isChangeRow).slice(0, -1)
  for (const dataDirectory of [`${set.path}/before`, `${set.path}/after`]) {
    await expect(createMetastore({ dataDirectory })).rejects.toThrow(
      /(unfinished|interrupted) restore/,
    )
    await set.restore(system.disk.openEngine, dataDirectory)
    expect(await changesIn(dataDirectory)).toEqual(await changesIn(set.dataDirectory))
  }
})
