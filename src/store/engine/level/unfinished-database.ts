import { readdir, readFile, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { platformFiles } from '../../../base/disk/platform-files.js'

/** What LevelDB writes while it creates a database, apart from CURRENT and its first log. */
const creationPattern = /^(LOCK|LOG|LOG\.old|MANIFEST-00000[12]|00000[12]\.dbtmp)$/
const firstLog = '000003.log'

/**
 * Makes LevelDB create the database again if a power loss interrupted its creation. LevelDB points
 * CURRENT to its first manifest without syncing that, and switches to the second one before it
 * accepts a write. A folder with a table or a log record is never changed. The caller must ensure
 * that no other process is opening the database.
 */
export async function resetUnfinishedDatabase(folder: string): Promise<void> {
  // Opening the database reports why a folder or file is unreadable.
  if (!(await isUnfinished(folder).catch(() => false))) return
  await platformFiles.remove(join(folder, firstLog))
  await platformFiles.remove(join(folder, 'CURRENT'))
}

async function isUnfinished(folder: string): Promise<boolean> {
  const names = (await readdir(folder)).filter((name) => !creationPattern.test(name))
  for (const name of names) {
    const path = join(folder, name)
    const isInitial =
      name === 'CURRENT'
        ? (await readFile(path, 'latin1')) === 'MANIFEST-000001\n'
        : name === firstLog && (await stat(path)).size === 0
    if (!isInitial) return false
  }
  return names.length > 0
}
