import type { ByteString } from '../../base/bytes.js'
import type { Engine } from '../../engine/engine.js'
import { isChangeRow } from '../rows/rows.js'

/** Rows that are written and not yet committed to the engine. Who applies the log reads them as if they were. */
export class Stage {
  readonly #engine: Engine
  #changes = new Map<ByteString, Buffer | undefined>()

  constructor(engine: Engine) {
    this.#engine = engine
  }

  set(row: ByteString, value: Buffer): void {
    this.#changes.set(row, value)
  }

  delete(row: ByteString): void {
    this.#changes.set(row, undefined)
  }

  get(row: ByteString): Buffer | undefined {
    const staged = this.#changes.get(row)
    return staged === undefined && !this.#changes.has(row) ? this.#engine.get(row) : staged
  }

  async getMany(rows: readonly ByteString[]): Promise<(Buffer | undefined)[]> {
    const view = this.#engine.view()
    try {
      const committed = await view.getMany(rows.filter((row) => !this.#changes.has(row)))
      let next = 0
      return rows.map((row) =>
        this.#changes.has(row) ? this.#changes.get(row) : committed[next++],
      )
    } finally {
      view.close()
    }
  }

  /**
   * Gives the rows of changes to the engine before their entry ends, so that the end of a large one takes no longer than
   * that of a small one. Nobody reads them yet, because their revision is still to come. `position`: as it is.
   */
  handOverChanges(position: number): void {
    const changes = this.#changes
    this.#changes = new Map()
    changes.forEach((value, row) => {
      if (isChangeRow(row)) return
      this.#changes.set(row, value)
      changes.delete(row)
    })
    this.#engine.commit(changes, position)
  }

  /** Makes all rows visible at once. `position`: the log entry that they stand for. */
  commit(position: number): void {
    const changes = this.#changes
    this.#changes = new Map()
    this.#engine.commit(changes, position)
  }
}
