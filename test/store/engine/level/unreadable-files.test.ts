import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { systemFileSystem } from '../../../../src/base/disk/file-system.js'
import type { MetastoreError } from '../../../../src/base/errors/errors.js'
import type { Clock } from '../../../../src/base/time/clock.js'
import { systemClock } from '../../../../src/base/time/clock.js'
import { readLastBatch } from '../../../../src/store/engine/level/batch-writer.js'
import {
  type LevelDatabase,
  RowChecksum,
} from '../../../../src/store/engine/level/level-database.js'
import { LevelFolders } from '../../../../src/store/engine/level/level-folders.js'
import { TableVerifier } from '../../../../src/store/engine/level/table-verifier.js'

const eagerClock: Clock = { ...systemClock, schedule: (_, run) => systemClock.schedule(0, run) }

async function temporaryFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'metastore-unreadable-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  return folder
}

/** A verifier of one damaged table, whose first opens fail with these codes. */
async function verifierFailingWith(...codes: string[]): Promise<TableVerifier> {
  const folder = await temporaryFolder()
  await writeFile(join(folder, '000005.ldb'), Buffer.alloc(100))
  const verifier = new TableVerifier(folder, eagerClock, {
    async open(path, mode) {
      const code = codes.shift()
      if (code !== undefined) throw Object.assign(new Error(code), { code })
      return systemFileSystem.open(path, mode)
    },
  })
  await verifier.list()
  return verifier
}

function backgroundFailure(verifier: TableVerifier): Promise<MetastoreError> {
  return new Promise((resolve) => verifier.start(resolve))
}

test.each(['EMFILE', 'ENFILE', 'ENOMEM', 'EACCES'])('a table that fails with %s', async (code) => {
  const verifier = await verifierFailingWith(code, code, code)
  await expect(verifier.verify(1)).rejects.toMatchObject({ code: 'disk-failed' })
  // Background verification retries until the table is readable.
  expect(await backgroundFailure(verifier)).toMatchObject({
    code: 'data-corrupt',
    message: expect.stringContaining('invalid footer'),
  })
})

test('EIO in the background is a disk failure', async () => {
  const verifier = await verifierFailingWith('EIO')
  expect(await backgroundFailure(verifier)).toMatchObject({ code: 'disk-failed' })
})

test('sequence rows that cannot be read are not corruption', async () => {
  const iterator = () => {
    const message = 'IO error: /data/000005.ldb: Too many open files'
    throw Object.assign(new Error(message), { code: 'LEVEL_IO_ERROR' })
  }
  const database = { iterator } as unknown as LevelDatabase
  await expect(readLastBatch(database, new RowChecksum(), '/data')).rejects.toMatchObject({
    code: 'data-directory-unusable',
  })
})

test('an active folder that cannot be listed is not corruption', async () => {
  const root = await temporaryFolder()
  await writeFile(join(root, 'ACTIVE'), 'state-1\n')
  // Listing a self-referential symlink fails with ELOOP, even for root.
  await symlink(join(root, 'state-1'), join(root, 'state-1'), 'junction')
  await expect(new LevelFolders(root).active()).rejects.toMatchObject({
    code: 'data-directory-unusable',
  })
})
