// Finds the backup key for a new folder. Operators change keys by editing the file, so it is only ever copied.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { parseBackupKeys } from '../../../archive/target/index.js'
import { readTextFile } from '../../../base/disk/text-file.js'
import { readEnvScript } from './admin-folder.js'
import { adminFolder, maxFileBytes } from './cluster-plan.js'
import { backupKeyExport, backupKeyFileName } from './folder-contents.js'

/** Returns the text of the key file in admin/, or undefined if backups are not encrypted. */
export async function readBackupKey(directory: string): Promise<string | undefined> {
  const path = join(directory, adminFolder, backupKeyFileName)
  if (existsSync(path)) {
    const text = readTextFile(path, maxFileBytes)
    await parseBackupKeys(text, path)
    return text
  }
  if (!(await readEnvScript(directory)).includes(`\n${backupKeyExport}`)) return undefined
  throw new Error(
    `${path} does not exist, but admin/env says that backups are encrypted; copy it from a member or from your safe copy`,
  )
}

/** Returns the text of the members' key file, if any has one. */
export function sharedBackupKey(folders: readonly string[]): string | undefined {
  const [first, ...others] = folders
    .map((folder) => join(folder, backupKeyFileName))
    .filter((path) => existsSync(path))
  if (first === undefined) return undefined
  const text = readTextFile(first, maxFileBytes)
  const differing = others.find((path) => readTextFile(path, maxFileBytes) !== text)
  if (differing === undefined) return text
  throw new Error(
    `${first} and ${differing} differ; move the outdated one away, and copy the current one in its place`,
  )
}
