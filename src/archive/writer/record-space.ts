import { type DiskSpace, unlimitedSpace } from '../../base/disk/file-system.js'
import { SpaceShares } from '../../base/disk/space-shares.js'
import { bytesKeptForKeys } from './backup-files.js'

/** The space that is rationed, relative to the space that is kept for keys. */
const rationedPart = 1 / 2

/** Rations the last space for records on the backup's disk, so that the topic that fills it waits first. */
export class RecordSpace {
  /** What each topic has archived since space became short. */
  readonly #shares = new SpaceShares()
  #roomBytes = Number.POSITIVE_INFINITY
  #rationedBytes = 0

  /** Call while no admitted records are waiting to be stored. */
  measured(disk: DiskSpace = unlimitedSpace): void {
    const keptBytes = bytesKeptForKeys(disk)
    this.#roomBytes = disk.freeBytes - keptBytes
    this.#rationedBytes = keptBytes * rationedPart
    if (this.#roomBytes >= this.#rationedBytes) this.#shares.clear()
  }

  /** Accounts for the batches at their uncompressed size. Returns false if they have to wait. */
  admit(topicId: number, batches: readonly Uint8Array[]): boolean {
    const bytes = batches.reduce((sum, { length }) => sum + length, 0)
    const isShort = this.#roomBytes < this.#rationedBytes
    if (isShort && !this.#shares.take(topicId, bytes, this.#roomBytes)) return false
    this.#roomBytes -= bytes
    return true
  }
}
