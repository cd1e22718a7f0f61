import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemFileSystem } from '../../src/base/file-system.js'
import { ReplaceableLevelEngine } from '../../src/engine/index.js'
import { KeyValueState } from '../../src/mvcc/index.js'
import { openMemberStore } from '../support/member-store.js'
import { temporaryFolder } from '../support/temporary-folder.js'

test.each([
  { stop: 'a stop with many unsaved changes', puts: 10, isCrash: false, rowsRead: 0 },
  { stop: 'a stop with few of them', puts: 9, isCrash: false, rowsRead: 9 },
  { stop: 'a crash', puts: 10, isCrash: true, rowsRead: 10 },
])('the start after $stop reads $rowsRead rows', async ({ puts, isCrash, rowsRead }) => {
  await using folder = await temporaryFolder('index-saver')
  const indexFolder = { fileSystem: systemFileSystem, directory: folder.path }
  const openEngine = () => ReplaceableLevelEngine.open({ folder: join(folder.path, 'level') })
  const errors: unknown[] = []
  const store = await openMemberStore(
    {
      engine: await openEngine(),
      indexSaving: { ...indexFolder, intervalMs: 3_600_000, leastChanges: 10 },
      onBackgroundError: (_what, error) => errors.push(error),
    },
    { storage: indexFolder },
  )
  for (let key = 0; key < puts; key++) await store.put({ key: Buffer.from(`${key}`) })
  if (isCrash) store.halt()
  await Promise.all([store.close(), store.close()])

  const engine = await openEngine()
  const { keyCount, unsavedChanges } = await KeyValueState.open(engine, { indexFolder })
  await engine.close()
  expect([keyCount, unsavedChanges, errors]).toEqual([puts, rowsRead, []])
})
