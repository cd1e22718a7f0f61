import { dirname } from 'node:path'
import { SimulatedDisk } from '../simulated-disk.js'
import { EngineDisk } from './engine.js'
import type { ReadFault } from './faulty-reads.js'

export const dataDirectory = '/data/member'

const levelFolder = `${dataDirectory}/level`

/**
 * A machine's files, and the rows of its engines. An empty file stands for each engine, so that the
 * rows are moved, removed and lost with their folder.
 */
export class MachineDisk extends SimulatedDisk {
  /** Set while engine reads fail. */
  readFault: ReadFault | undefined
  private readonly created: EngineDisk[] = []

  /** Whether the engines' rows take space from the files. */
  countsRows = false

  override get usedBytes(): number {
    let sum = super.usedBytes
    if (!this.countsRows) return sum
    for (const { sizeBytes } of this.engines.values()) sum += sizeBytes
    return sum
  }

  /** By folder. */
  get engines(): Map<string, EngineDisk> {
    const found = new Map<string, EngineDisk>()
    for (const path of this.filesUnder('')) {
      const number = /\/(\d+)\.rows$/.exec(path)?.[1]
      if (number !== undefined) found.set(dirname(path), this.created[Number(number)])
    }
    return found
  }

  /** The member's own rows. */
  get engine(): EngineDisk {
    return this.engines.get(levelFolder) ?? new EngineDisk()
  }

  /** All others, such as those that were set aside. */
  get movedEngines(): Map<string, EngineDisk> {
    return new Map([...this.engines].filter(([folder]) => folder !== levelFolder))
  }

  /** Fills an empty disk with a snapshot of this one, and returns it. */
  copyTo(disk: MachineDisk): MachineDisk {
    disk.restore('', this.copy(''))
    for (const { rows, position, sizeBytes } of this.created) {
      const state = { rows: new Map(rows), position, sizeBytes }
      disk.created.push(Object.assign(new EngineDisk(), state))
    }
    return disk
  }

  /** Like `mkdir -p`, but at once and durably. */
  provide(directory: string): void {
    if (directory === '/' || this.has(directory)) return
    this.provide(dirname(directory))
    this.restore(directory, new Map([[directory, 'directory']]))
  }

  /** Creates the engine on first use. */
  async openEngine(folder: string): Promise<EngineDisk> {
    if (!this.engines.has(folder)) {
      if (!this.has(folder)) await this.makeDirectory(folder)
      const path = `${folder}/${this.created.push(new EngineDisk()) - 1}.rows`
      this.restore(path, new Map([[path, Buffer.alloc(0)]]))
    }
    return this.engines.get(folder)
  }
}
