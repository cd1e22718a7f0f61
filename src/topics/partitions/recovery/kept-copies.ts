import { join } from 'node:path'
import { type FileSystem, replaceFile } from '../../../base/disk/file-system.js'
import {
  beginCopy,
  type CopyOrigin,
  completeCopy,
  incompleteCopyName,
  setAsideFolderName,
} from '../../../base/disk/set-aside.js'
import { toHexId } from '../../../base/ids.js'
import type { Logger } from '../../../base/logging/logger.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { GroupLog } from '../group-log.js'
import {
  asideNumberOf,
  encodeRemains,
  lastAsideNumber,
  namesIn,
  remainsName,
  renumbered,
} from './set-aside.js'

/**
 * Keeps files that no replica uses any more, in case they hold records that the others lack. A
 * group's copies are in `set-aside/<id>`, and those of the shared log in `set-aside/log`.
 */
export class KeptCopies {
  readonly #fileSystem: FileSystem
  readonly #root: string
  readonly #logger: Logger | undefined

  constructor(fileSystem: FileSystem, root: string, logger?: Logger) {
    this.#fileSystem = fileSystem
    this.#root = root
    this.#logger = logger
  }

  /**
   * Moves the set-aside files out of a replica's folder. Together with `log`, they form a copy that
   * can be salvaged in the folder of any replica. Makes no copy if there are no records.
   */
  async keepReplica(
    id: bigint,
    folder: string,
    log: GroupLog | undefined,
    origin: CopyOrigin,
  ): Promise<void> {
    const fileSystem = this.#fileSystem
    const copies = this.#copiesOf(toHexId(id))
    const copy = join(copies, incompleteCopyName)
    const names = await namesIn(fileSystem, folder)
    const records = names.filter((name) => asideNumberOf(name) > 0)
    const hasEntries = log?.entries.some(({ kind, data }) => kind === 'normal' && data.length > 0)
    const isNeeded = records.length > 0 || hasEntries || (await fileSystem.exists(copy))
    if (isNeeded) {
      await beginCopy(fileSystem, this.#root, copy, origin)
      const remains = join(copy, remainsName)
      // After an interruption, the first log is the one that belongs to the files.
      if (!(await fileSystem.exists(remains))) {
        await replaceFile(fileSystem, remains, encodeRemains(log))
      }
    }
    // While this file exists, the live record files count as a partial copy that may be dropped.
    if (names.includes(remainsName)) {
      await fileSystem.remove(join(folder, remainsName))
      await fileSystem.syncDirectory(folder)
    }
    if (isNeeded) await this.#complete(copies, folder, records)
  }

  /** Moves the segments of shared logs that were set aside. Calls must not overlap. */
  async keepLog(folder: string, names: readonly string[]): Promise<void> {
    if (names.length === 0) return
    const copies = this.#copiesOf('log')
    await beginCopy(this.#fileSystem, this.#root, join(copies, incompleteCopyName), 'repair')
    await this.#complete(copies, folder, names)
  }

  /** Deletes the copies of a partition whose topic was deleted. */
  async removeAll(id: bigint): Promise<void> {
    const copies = this.#copiesOf(toHexId(id))
    if (await this.#fileSystem.exists(copies)) await this.#fileSystem.remove(copies)
  }

  async #complete(copies: string, from: string, names: readonly string[]): Promise<void> {
    const fileSystem = this.#fileSystem
    const copy = join(copies, incompleteCopyName)
    // An interrupted call may have moved files with the same names.
    const taken = lastAsideNumber(await fileSystem.list(copy))
    for (const name of names) {
      await fileSystem.rename(join(from, name), join(copy, renumbered(name, taken)))
    }
    await fileSystem.syncDirectory(copy)
    if (names.length > 0) await fileSystem.syncDirectory(from)
    const event = await completeCopy(fileSystem, copies)
    this.#logger?.warn(`moved partition data aside; ${advise('delete-set-aside-data')}`, {
      ...event,
    })
  }

  #copiesOf(name: string): string {
    return join(this.#root, setAsideFolderName, name)
  }
}
