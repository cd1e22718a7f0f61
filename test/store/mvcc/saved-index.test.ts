import { expect, test } from 'vitest'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { KeyValueState } from '../../../src/store/mvcc/index.js'
import { savedIndexRow } from '../../../src/store/mvcc/rows/rows.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { applyAll } from './apply-commands.js'
import { RecordingEngine } from './recording-engine.js'
import { operation } from './state-harness.js'

/** Like a busy thread pool, it reads a buffer only after `write` has returned. */
const fileSystem = {
  ...systemFileSystem,
  async open(path, mode) {
    const file = await systemFileSystem.open(path, mode)
    const write = file.write.bind(file)
    file.write = (bytes, position) => Promise.resolve().then(() => write(bytes, position))
    return file
  },
}

test('an index of several chunks is loaded from its file', async () => {
  await using folder = await temporaryFolder('saved-index')
  const engine = new RecordingEngine()
  const options = { indexFolder: { fileSystem, directory: folder.path } }
  const state = await KeyValueState.open(engine, options)
  for (let key = 0; key < 300; key++) {
    await applyAll(state, operation.put(`${key}`.padEnd(10_000, 'k'), '', 0n))
  }
  await state.saveIndex(
    async () => {},
    () => true,
  )
  const reopened = await KeyValueState.open(engine, options)
  // A start that rejects the file removes this row, and reads all changes instead.
  expect(engine.get(savedIndexRow)).toBeDefined()
  expect(reopened.keyCount).toBe(300)
})
