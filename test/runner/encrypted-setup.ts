// Gives a key to every archive that a test opens without one, in this process and in its children.
import { writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { vi } from 'vitest'
import { generateBackupKey } from '../../src/archive/target/encryption/keys.js'
import type * as targets from '../../src/archive/target/open-target.js'

if (process.env.METASTORE_TEST_KEY_FILE === undefined) {
  const keyFile = join(tmpdir(), 'backup.key')
  writeFileSync(keyFile, await generateBackupKey(), { mode: 0o600 })
  process.env.METASTORE_TEST_KEY_FILE = keyFile
  process.env.METASTORE_BACKUP_KEY_FILE = keyFile
}

vi.mock('../../src/archive/target/open-target.js', async (load) => {
  const original = await load<typeof targets>()
  const openTarget: typeof targets.openTarget = async (location, environment) =>
    original.asArchive(await original.openRawTarget(location, environment), {
      keyFile: environment?.keyFile ?? process.env.METASTORE_TEST_KEY_FILE,
    })
  return { ...original, openTarget }
})
