import { access, constants, readFile, stat, utimes } from 'node:fs/promises'
import { ClassicLevel } from 'classic-level'
import { memberFileSystem, openInheritingOwner } from '../base/disk/inherit-owner.js'
import type { MemberDisk } from '../member/data-directory/member-disk.js'
import { ReplaceableLevelEngine, resetUnfinishedDatabase } from '../store/engine/index.js'
import type { BackupDatabase } from '../topics/controller/index.js'
import { DirectoryLock } from './directory-lock.js'
import { lockFile } from './file-lock.js'

export const systemDisk: MemberDisk = {
  fileSystem: memberFileSystem,
  checkWritable: (directory) => access(directory, constants.W_OK | constants.X_OK),
  readKeyFile: (path) => readFile(path),
  lock: (directory) => DirectoryLock.acquire(directory),
  async lockFile(path) {
    const lock = await lockFile(path, 0)
    if (lock === 'held') return undefined
    const held = lock === 'unsupported' ? [] : [lock]
    return { close: async () => held.pop()?.release() }
  },
  modifiedMs: async (path) => (await stat(path)).mtime.getTime(),
  setModifiedMs: (path, dateMs) => utimes(path, new Date(dateMs), new Date(dateMs)),
  openEngine: (options) => ReplaceableLevelEngine.open(options),
  openTopicsBackup,
}

async function openTopicsBackup(folder: string): Promise<BackupDatabase> {
  await resetUnfinishedDatabase(folder)
  const encodings = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const
  const database = await openInheritingOwner(
    folder,
    () => new ClassicLevel<Buffer, Buffer>(folder, encodings),
  )
  return {
    clear: () => database.clear(),
    write: (changes) =>
      database.batch(
        changes.map(({ key, value }) =>
          value === undefined ? { type: 'del', key } : { type: 'put', key, value },
        ),
      ),
    close: () => database.close(),
  }
}
