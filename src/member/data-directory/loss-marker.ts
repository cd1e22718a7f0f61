import { join } from 'node:path'
import type { FileSystem } from '../../base/disk/file-system.js'
import { makeSyncedDirectory } from '../../base/disk/synced-directory.js'
import { toHexId } from '../../base/ids.js'

export function isLossMarker(name: string): boolean {
  return /^data-lost-[0-9a-f]+$/.test(name)
}

/**
 * An empty file which records that a peer knew this member with data. Otherwise, empty members could
 * form an empty cluster under the old IDs as soon as that peer is down.
 */
export class LossMarker {
  readonly path: string
  readonly #files: FileSystem
  readonly #directory: string

  constructor(files: FileSystem, directory: string, memberId: bigint) {
    this.path = join(directory, `data-lost-${toHexId(memberId)}`)
    this.#files = files
    this.#directory = directory
  }

  exists(): Promise<boolean> {
    return this.#files.exists(this.path)
  }

  async write(): Promise<void> {
    await makeSyncedDirectory(this.#files, this.#directory)
    if (!(await this.exists())) await (await this.#files.open(this.path, 'create')).close()
    await this.#files.syncDirectory(this.#directory)
  }
}

/** Call when the directory has been given to a new member or a restored backup. */
export async function removeLossMarkers(
  files: FileSystem,
  directory: string,
  kept?: LossMarker,
): Promise<void> {
  for (const name of (await files.list(directory)).filter(isLossMarker)) {
    if (join(directory, name) === kept?.path) continue
    await files.remove(join(directory, name))
    await files.syncDirectory(directory)
  }
}
