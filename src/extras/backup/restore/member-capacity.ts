import { dirname } from 'node:path'
import { type DiskSpace, type FileSystem, measureSpace } from '../../../base/disk/file-system.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import type { DirectoryLocation } from '../../../member/data-directory/location.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import { memoryLimitsOf } from '../../../member/open/available-memory.js'
import { storeDefaults } from '../../../store/defaults.js'
import type { MemberCapacity } from './kept-history.js'

interface Member {
  readonly configuration: MemberConfiguration
  readonly environment: Pick<MemberEnvironment, 'heapBytes' | 'memoryBytes'>
}

export async function measureCapacity(
  member: Member,
  { disk, dataDirectory, walDirectory, engine }: DirectoryLocation,
  recordsBytes: number,
): Promise<MemberCapacity> {
  // Topic records and the memory engine's snapshots are beside the log.
  const isApart = walDirectory !== undefined && engine === 'level'
  const directory = isApart ? dataDirectory : (walDirectory ?? dataDirectory)
  return {
    engine,
    quotaBytes: member.configuration.quotaBytes ?? storeDefaults.quotaBytes,
    memory: memoryLimitsOf(member, engine),
    disk: await spaceAt(disk.fileSystem, directory),
    recordsBytes: isApart ? 0 : recordsBytes,
  }
}

/** Measures the disk of a directory that may not exist yet. */
export async function spaceAt(
  files: FileSystem,
  directory: string,
): Promise<DiskSpace & { readonly path: string }> {
  let path = directory
  while (path !== dirname(path) && !(await files.exists(path))) path = dirname(path)
  return { ...(await measureSpace(files, path)), path }
}
