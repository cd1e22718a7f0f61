import type { ByteString } from '../../base/encoding/bytes.js'
import { invariant, type MetastoreError } from '../../base/errors/errors.js'
import {
  closedError,
  type EngineReplacement,
  type EngineSizes,
  type EngineView,
  type ReplaceableEngine,
  type Row,
  type RowChanges,
  type RowRange,
  type RowScan,
  type Values,
} from './engine.js'
import { OrderedMap, type OrderedMapCursor } from './ordered-map.js'
import { ScanPacer } from './scan-scheduling.js'

/** An engine that keeps its rows in memory only. */
export class MemoryEngine implements ReplaceableEngine {
  readonly kind = 'memory'
  readonly durablePosition = 0
  readonly failure = undefined
  readonly congested = false
  #rows = new OrderedMap()
  readonly #views = new Set<MemoryView>()
  readonly #pacer: ScanPacer
  #closed = false

  /** `nextTurn` yields to the event loop during long scans. */
  constructor(nextTurn?: () => Promise<void>) {
    this.#pacer = new ScanPacer(nextTurn)
  }

  get(key: ByteString): Buffer | undefined {
    this.#mustBeOpen()
    return this.#rows.get(key, undefined)
  }

  view(): EngineView {
    this.#mustBeOpen()
    return this.#viewOf(this.#rows)
  }

  commit(changes: RowChanges, _position: number): void {
    this.#mustBeOpen()
    addRows(this.#rows, changes)
  }

  /** Rows in memory never become durable, so the listener is never called. */
  onDurable(_listener: (position: number) => void): void {}

  /** Writing to memory does not fail, so the listener is never called. */
  onFailure(_listener: (error: MetastoreError) => void): void {}

  sizes(): EngineSizes {
    this.#mustBeOpen()
    return { totalBytes: this.#rows.byteCount, inUseBytes: this.#rows.byteCount }
  }

  async flush(): Promise<void> {
    this.#mustBeOpen()
  }

  /** No-op: deleted rows use no memory. */
  async reclaim(): Promise<void> {
    this.#mustBeOpen()
  }

  async replacement(): Promise<EngineReplacement> {
    this.#mustBeOpen()
    return new MemoryReplacement((rows) => this.#viewOf(rows))
  }

  async replaceBy(replacement: EngineReplacement, onReplaced?: () => void): Promise<void> {
    this.#mustBeOpen()
    invariant(
      replacement instanceof MemoryReplacement,
      'a replacement must be used with the engine that created it',
    )
    this.#rows = replacement.take()
    onReplaced?.()
  }

  async close(): Promise<void> {
    this.#closed = true
    for (const view of this.#views) view.close()
  }

  #viewOf(rows: OrderedMap): EngineView {
    const view = new MemoryView(rows.snapshot(), this.#pacer, (closed) =>
      this.#views.delete(closed),
    )
    this.#views.add(view)
    return view
  }

  #mustBeOpen(): void {
    if (this.#closed) throw closedError('engine')
  }
}

class MemoryReplacement implements EngineReplacement {
  readonly #makeView: (rows: OrderedMap) => EngineView
  #rows = new OrderedMap()
  #finished = false

  constructor(makeView: (rows: OrderedMap) => EngineView) {
    this.#makeView = makeView
  }

  async add(rows: RowChanges): Promise<void> {
    invariant(!this.#finished, 'rows must be added before finish()')
    addRows(this.#rows, rows)
  }

  async finish(): Promise<void> {
    this.#finished = true
  }

  view(): EngineView {
    return this.#makeView(this.#rows)
  }

  /** Hands all rows over to the engine. */
  take(): OrderedMap {
    invariant(this.#finished, 'a replacement must be finished before it is used')
    return this.#rows
  }

  async discard(): Promise<void> {
    this.#rows = new OrderedMap()
  }
}

class MemoryView implements EngineView {
  readonly #rows: OrderedMap
  readonly #pacer: ScanPacer
  readonly #onClose: (view: MemoryView) => void
  readonly #scans = new Set<MemoryScan>()
  #closed = false

  constructor(rows: OrderedMap, pacer: ScanPacer, onClose: (view: MemoryView) => void) {
    this.#rows = rows
    this.#pacer = pacer
    this.#onClose = onClose
  }

  get(key: ByteString): Buffer | undefined {
    this.#mustBeOpen()
    return this.#rows.get(key, undefined)
  }

  getMany(keys: readonly ByteString[]): Values {
    return keys.map((key) => this.get(key))
  }

  scan(range: RowRange): RowScan {
    this.#mustBeOpen()
    const cursor = this.#rows.cursor(range.gte, range.lt)
    const pacer = range.priority === 'start' ? undefined : this.#pacer
    const scan = new MemoryScan(cursor, pacer, (closed) => this.#scans.delete(closed))
    this.#scans.add(scan)
    return scan
  }

  close(): void {
    if (this.#closed) return
    this.#closed = true
    for (const scan of this.#scans) scan.close()
    this.#onClose(this)
  }

  [Symbol.dispose](): void {
    this.close()
  }

  #mustBeOpen(): void {
    if (this.#closed) throw closedError('view')
  }
}

class MemoryScan implements RowScan {
  #cursor: OrderedMapCursor | undefined
  /** Undefined if the scan never yields. */
  readonly #pacer: ScanPacer | undefined
  readonly #onClose: (scan: MemoryScan) => void

  constructor(
    cursor: OrderedMapCursor,
    pacer: ScanPacer | undefined,
    onClose: (scan: MemoryScan) => void,
  ) {
    this.#cursor = cursor
    this.#pacer = pacer
    this.#onClose = onClose
  }

  next(limit: number): Row[] | Promise<Row[]> {
    if (this.#cursor === undefined) throw closedError('scan')
    const rows = this.#cursor.take(limit)
    const pause = this.#pacer?.pauseAfter(rows.length)
    return pause === undefined ? rows : this.#after(pause, rows)
  }

  async #after(pause: Promise<void>, rows: Row[]): Promise<Row[]> {
    await pause
    if (this.#cursor === undefined) throw closedError('scan')
    return rows
  }

  close(): void {
    if (this.#cursor === undefined) return
    this.#cursor = undefined
    this.#onClose(this)
  }
}

function addRows(rows: OrderedMap, changes: RowChanges): void {
  changes.forEach((value, key) => {
    if (value === undefined) rows.delete(key)
    else rows.set(key, value)
  })
}
