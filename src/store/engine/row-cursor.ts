import type { ByteString } from '../../base/encoding/bytes.js'
import type { Row } from './engine.js'

export interface RowCursor {
  /** Undefined at the end of the range, or if the next row must be read from disk. */
  readonly key: ByteString | undefined
  /** Undefined if the row is deleted. */
  readonly value: Buffer | undefined
  advance(): void
}

/** Merges several cursors. For equal keys the first cursor wins, even if its row is deleted. */
export class MergingCursor implements RowCursor {
  key: ByteString | undefined
  readonly #cursors: readonly RowCursor[]
  /** The cursor positioned at the current row. */
  #current: RowCursor | undefined
  /** The other cursors have no more rows, so their keys need not be compared. */
  #isAlone = false

  constructor(cursors: readonly RowCursor[]) {
    this.#cursors = cursors
    this.settle()
  }

  get value(): Buffer | undefined {
    return this.#current?.value
  }

  advance(): void {
    if (this.#isAlone && this.#current !== undefined) {
      this.#current.advance()
      this.key = this.#current.key
      return
    }
    const { key } = this
    if (key === undefined) return
    for (const cursor of this.#cursors) if (cursor.key === key) cursor.advance()
    this.settle()
  }

  /** Finds the current row. Call after a cursor has been refilled. */
  settle(): void {
    let first: RowCursor | undefined
    let key: ByteString | undefined
    let withRows = 0
    for (const cursor of this.#cursors) {
      const next = cursor.key
      if (next === undefined) continue
      withRows++
      if (key !== undefined && next >= key) continue
      first = cursor
      key = next
    }
    this.#current = first
    this.#isAlone = withRows === 1
    this.key = key
  }
}

/** Returns up to `limit` live rows, stopping early if `mustStop` returns true. */
export function takeLiveRows(cursor: RowCursor, limit: number, mustStop: () => boolean): Row[] {
  const rows: Row[] = []
  while (rows.length < limit && !mustStop()) {
    const { key } = cursor
    if (key === undefined) break
    const { value } = cursor
    if (value !== undefined) rows.push({ key, value })
    cursor.advance()
  }
  return rows
}
