import { Mutex } from '../../../base/async/mutex.js'
import type { FileSystem } from '../../../base/disk/file-system.js'
import { isNoSpace } from '../../../base/disk/io-errors.js'
import { asDiskError } from '../../../consensus/wal/disk-io.js'
import type { GroupLog } from '../group-log.js'
import type { Inventory } from './inventory.js'
import type { KeptCopies } from './kept-copies.js'
import { asideNumberOf, namesIn, readAsideLog } from './set-aside.js'

/** The shared logs that were set aside. Each stays in place while a damaged replica may need it. */
export class AsideLogs {
  readonly #fileSystem: FileSystem
  readonly #folder: string
  readonly #inventory: Inventory
  readonly #copies: KeptCopies
  readonly #numbers = new Set<number>()
  /** Each log is read once, however many replicas are salvaged from it. */
  readonly #read = new Map<number, Promise<Map<bigint, GroupLog>>>()
  readonly #retiring = new Mutex()

  constructor(fileSystem: FileSystem, folder: string, inventory: Inventory, copies: KeptCopies) {
    this.#copies = copies
    this.#fileSystem = fileSystem
    this.#folder = folder
    this.#inventory = inventory
  }

  /** The number of the newest one, or 0. */
  get last(): number {
    return Math.max(0, ...this.#numbers)
  }

  async load(): Promise<void> {
    const names = await namesIn(this.#fileSystem, this.#folder)
    for (const number of names.map(asideNumberOf)) if (number > 0) this.#numbers.add(number)
    await this.retireUnneeded()
  }

  /** What is readable of a damaged replica's entries. */
  async logOf(id: bigint): Promise<GroupLog | undefined> {
    const number = this.#inventory.markOf(id)?.asideLog ?? 0
    if (!this.#numbers.has(number)) return undefined
    const reading = this.#read.getOrInsertComputed(number, () =>
      readAsideLog(this.#fileSystem, this.#folder, number),
    )
    try {
      return (await reading).get(id)
    } catch (error) {
      this.#read.delete(number)
      throw error
    }
  }

  /** Moves the logs that no replica needs to the kept copies. */
  async retireUnneeded(): Promise<void> {
    if (this.#inventory.state.isIncomplete) return
    const unneeded = [...this.#numbers].filter((number) => !this.#inventory.needsAsideLog(number))
    if (unneeded.length === 0) return
    for (const number of unneeded) {
      this.#numbers.delete(number)
      this.#read.delete(number)
    }
    const retiring = this.#retiring.run(async () => {
      const names = await namesIn(this.#fileSystem, this.#folder)
      const retired = names.filter((name) => unneeded.includes(asideNumberOf(name)))
      await this.#copies.keepLog(this.#folder, retired)
    })
    try {
      await retiring
    } catch (error) {
      // The next call tries again.
      for (const number of unneeded) this.#numbers.add(number)
      if (!isNoSpace(error)) throw asDiskError(`moving files from ${this.#folder}`, error)
    }
  }
}
