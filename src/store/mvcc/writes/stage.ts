import type { ByteString } from '../../../base/encoding/bytes.js'
import type { Engine, RowChanges } from '../../engine/engine.js'
import { isChangeRow } from '../rows/rows.js'

/** Uncommitted writes. Reads through the stage see them on top of the engine's rows. */
export class Stage {
  /** Counts every call that sets or deletes a row. */
  writeCount = 0
  readonly #engine: Engine
  #changes = new Map<ByteString, Buffer | undefined>()

  constructor(engine: Engine) {
    this.#engine = engine
  }

  set(row: ByteString, value: Buffer): void {
    this.writeCount++
    this.#changes.set(row, value)
  }

  delete(row: ByteString): void {
    this.writeCount++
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
   * Writes change rows to the engine early, so that the final commit of a large entry stays fast.
   * They are invisible until their revision is committed. `position` is the last committed index.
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

  /** Resolves once the engine has written what it was handed, or has failed, which it reports itself. */
  drained(): Promise<void> {
    return this.#engine.flush().catch(() => {})
  }

  /** Commits all rows atomically at log index `position`. */
  commit(position: number): void {
    this.#engine.commit(this.take(), position)
  }

  /** Removes and returns all rows, for the caller to write. */
  take(): RowChanges {
    const changes = this.#changes
    this.#changes = new Map()
    return changes
  }
}
