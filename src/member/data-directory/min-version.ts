import { join } from 'node:path'
import { Mutex } from '../../base/async/mutex.js'
import { type FileSystem, readingFile, replaceFile } from '../../base/disk/file-system.js'
import { systemCodeOf } from '../../base/disk/io-errors.js'
import { isOlder } from '../../base/version.js'

/**
 * The first line is the oldest release that can open the directory. This is separate from
 * `member.json`, which is locked and so cannot be replaced by a rename.
 */
const minVersionFileName = 'min-version'
const maxBytes = 200

/** Undefined if the file is missing or damaged. */
export async function readMinVersion(
  files: FileSystem,
  directory: string,
): Promise<string | undefined> {
  try {
    const path = join(directory, minVersionFileName)
    const bytes = await readingFile(files, path, (file) => file.read(maxBytes, 0))
    return /^\d+\.\d+\.\d+[\w.+-]*/.exec(bytes.toString('latin1'))?.[0]
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** Maintains the `min-version` files of a member's directories. The owner holds their locks. */
export class MinVersion {
  readonly #files: FileSystem
  readonly #directories: readonly string[]
  readonly #writing = new Mutex()

  constructor(files: FileSystem, directories: readonly string[]) {
    this.#files = files
    this.#directories = directories
  }

  /** Records `version` atomically and durably, unless the same or a later one is recorded. */
  raise(version: string): Promise<void> {
    return this.#writing.run(async () => {
      for (const directory of this.#directories) await this.#raiseIn(directory, version)
    })
  }

  /** Resolves when no write is pending. */
  settled(): Promise<unknown> {
    return this.#writing.idle
  }

  async #raiseIn(directory: string, version: string): Promise<void> {
    const files = this.#files
    const recorded = await readMinVersion(files, directory)
    if (recorded !== undefined && !isOlder(recorded, version)) return
    await replaceFile(files, join(directory, minVersionFileName), Buffer.from(`${version}\n`))
  }
}
