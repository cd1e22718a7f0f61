import { copyFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { systemFileSystem } from '../../src/base/disk/file-system.js'
import { silentLogger } from '../../src/base/logging/logger.js'
import { ArchiveMemory } from '../../src/extras/backup/archive-memory.js'
import { resolveConfiguration } from '../../src/member/configuration/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'

const fixture = `${import.meta.dirname}/fixtures/archive-memory-1.json`

async function load(dataDirectory: string): Promise<ArchiveMemory> {
  const memory = new ArchiveMemory({
    configuration: {
      ...resolveConfiguration(new Map()),
      dataDirectory,
      backups: { continuous: {} },
    },
    environment: { disk: { fileSystem: systemFileSystem }, logger: silentLogger },
    backupTarget: { locate: () => 's3://simulation/archive' },
    cleanup: new AsyncDisposableStack(),
  })
  await memory.load()
  return memory
}

test('format 1 has the last check, and the base by which the archive is known', async () => {
  await using folder = await temporaryFolder('upgrade')
  copyFileSync(fixture, `${folder.path}/backup-seen.json`)
  const memory = await load(folder.path)
  expect([memory.checkedMs, memory.isMissing]).toEqual([1893456010000, false])
  await memory.beginListing(0, new AbortController().signal)([])
  expect(memory.isMissing).toBe(true)
})

test('format 1 keeps a missing archive reported', async () => {
  await using folder = await temporaryFolder('upgrade')
  copyFileSync(fixture, `${folder.path}/backup-missing.json`)
  expect((await load(folder.path)).isMissing).toBe(true)
})

test.for(['', '{', '{"formatVersion":2}'])('a file with %j counts as none', async (text) => {
  await using folder = await temporaryFolder('upgrade')
  for (const name of ['seen', 'missing']) writeFileSync(`${folder.path}/backup-${name}.json`, text)
  const memory = await load(folder.path)
  expect([memory.checkedMs, memory.isMissing]).toEqual([0, false])
})
