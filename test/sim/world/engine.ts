import type { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Random } from '../../../src/base/random.js'
import type { Clock } from '../../../src/base/time/clock.js'
import {
  type EngineReplacement,
  type EngineSizes,
  type EngineView,
  MemoryEngine,
  type ReplaceableEngine,
  type Row,
  type RowChanges,
  type RowRange,
  type RowScan,
} from '../../../src/store/engine/index.js'

/** The number of reads per thousand that go to disk. */
const slowReads = 60
const slowReadMs = 3
const gatherMs = 25
const writeMs = 30

/**
 * An engine that handles its own persistence, as LevelDB does. Rows are readable immediately and
 * become durable in batches, one at a time. A crash loses the rows of unfinished batches.
 */
export class SimulatedEngine implements ReplaceableEngine {
  readonly kind = 'level'
  readonly failure = undefined
  readonly congested = false
  private readonly rows: MemoryEngine
  private gathered: Batch | undefined
  private writing = false
  private listener: (position: number) => void = () => {}
  private waiters: { readonly position: number; resolve(): void }[] = []
  private position: number

  constructor(
    private readonly disk: EngineDisk,
    private readonly clock: Clock,
    private readonly random: Random,
    nextTurn: () => Promise<void>,
  ) {
    this.rows = new MemoryEngine(nextTurn)
    this.rows.commit(disk.rows, disk.position)
    this.position = disk.position
  }

  get durablePosition(): number {
    return this.disk.position
  }

  get(key: string): Buffer | undefined {
    return this.rows.get(key)
  }

  view(): EngineView {
    const view = this.rows.view()
    return {
      get: (key) => view.get(key),
      getMany: (keys) => this.later(() => view.getMany(keys)),
      scan: (range) => this.scan(view, range),
      close: () => view.close(),
      [Symbol.dispose]: () => view.close(),
    }
  }

  commit(changes: RowChanges, position: number): void {
    if (position < this.position) throw new Error('the position regressed')
    this.position = position
    this.rows.commit(changes, position)
    this.gathered ??= { changes: new Map(), position }
    const { changes: gathered } = this.gathered
    for (const [key, value] of changes) gathered.set(key, value)
    this.gathered.position = position
    this.launchLater()
  }

  onDurable(listener: (position: number) => void): void {
    this.listener = listener
  }

  onFailure(_listener: (error: MetastoreError) => void): void {}

  sizes(): EngineSizes {
    return this.rows.sizes()
  }

  async flush(): Promise<void> {
    if (!this.writing && this.gathered === undefined) return
    const { position } = this
    await new Promise<void>((resolve) => this.waiters.push({ position, resolve }))
  }

  async reclaim(): Promise<void> {
    await this.flush()
  }

  async replacement(): Promise<EngineReplacement> {
    const pause = () => this.pause(writeMs)
    return new SimulatedReplacement(await this.rows.replacement(), pause)
  }

  /** The replacement is atomic across crashes. Pending writes belong to the old state. */
  async replaceBy(replacement: EngineReplacement, adopt?: () => void): Promise<void> {
    if (!(replacement instanceof SimulatedReplacement)) throw new Error('created by another engine')
    this.disk.beginReplacement(replacement.whole)
    await this.pause(writeMs)
    this.disk.finishReplacement()
    this.gathered = undefined
    this.position = this.disk.position
    await this.rows.replaceBy(replacement.inner, adopt)
    this.tell(this.position)
  }

  async close(): Promise<void> {
    await this.flush()
    await this.rows.close()
  }

  private launchLater(): void {
    if (this.writing) return
    this.writing = true
    this.clock.schedule(this.random.below(gatherMs), () => this.launch())
  }

  private launch(): void {
    const batch = this.gathered
    this.gathered = undefined
    if (batch === undefined) {
      this.writing = false
      return
    }
    this.disk.begin(batch)
    this.clock.schedule(this.random.below(writeMs), () => this.confirmed(batch))
  }

  private confirmed(batch: Batch): void {
    this.writing = false
    if (this.gathered !== undefined) this.launchLater()
    if (this.disk.finish(batch)) this.tell(batch.position)
  }

  private tell(durable: number): void {
    this.listener(durable)
    const reached = this.waiters.filter(({ position }) => position <= durable)
    this.waiters = this.waiters.filter(({ position }) => position > durable)
    for (const { resolve } of reached) resolve()
  }

  private pause(mostMs: number): Promise<void> {
    return new Promise((resolve) => this.clock.schedule(this.random.below(mostMs), resolve))
  }

  private scan(view: EngineView, range: RowRange): RowScan {
    const scan = view.scan(range)
    return { next: (limit) => this.read(scan, limit), close: () => scan.close() }
  }

  private read(scan: RowScan, limit: number): Row[] | Promise<Row[]> {
    return this.later(() => scan.next(limit))
  }

  /** Reads immediately, but may delay the result. */
  private later<Rows>(read: () => Rows | Promise<Rows>): Rows | Promise<Rows> {
    const rows = read()
    if (this.random.below(1000) >= slowReads) return rows
    const result = Promise.resolve(rows)
    // The read can fail during the delay, which must not count as an unhandled rejection.
    result.catch(() => {})
    return new Promise((resolve, reject) => {
      const give = () => result.then(resolve, reject)
      this.clock.schedule(this.random.below(slowReadMs * 10) / 10, give)
    })
  }
}

/** Rows that become durable together. */
export interface Batch {
  readonly changes: Map<string, Buffer | undefined>
  position: number
}

const rowBytes = (key: string, value: Buffer | undefined) => (value ? key.length + value.length : 0)

/** The durable state of a {@link SimulatedEngine}, which outlives its processes. */
export class EngineDisk {
  readonly rows = new Map<string, Buffer>()
  position = 0
  /** The size of the rows that batches have written. */
  sizeBytes = 0
  private underWay: Batch[] = []
  private replacement: Batch | undefined

  begin(batch: Batch): void {
    this.underWay.push(batch)
  }

  /** Returns false if the batch's state has since been replaced. */
  finish(batch: Batch): boolean {
    if (!this.underWay.includes(batch)) return false
    this.underWay = this.underWay.filter((other) => other !== batch)
    for (const [key, value] of batch.changes) {
      this.sizeBytes += rowBytes(key, value) - rowBytes(key, this.rows.get(key))
      if (value === undefined) this.rows.delete(key)
      else this.rows.set(key, value)
    }
    this.position = batch.position
    return true
  }

  beginReplacement(whole: Batch): void {
    this.replacement = whole
  }

  finishReplacement(): void {
    const whole = this.replacement
    if (whole === undefined) return
    this.replacement = undefined
    this.rows.clear()
    this.sizeBytes = 0
    this.underWay = [whole]
    this.finish(whole)
  }

  /** Each in-flight batch or replacement persists completely or not at all. */
  crash(random: Random): void {
    for (const batch of [...this.underWay]) if (random.below(2) === 0) this.finish(batch)
    this.underWay = []
    if (random.below(2) === 0) this.finishReplacement()
    this.replacement = undefined
  }
}

/** A replacement state, built alongside a simulated engine's current one. */
export class SimulatedReplacement implements EngineReplacement {
  /** The complete state, once finished. */
  readonly whole: Batch = { changes: new Map(), position: 0 }

  constructor(
    readonly inner: EngineReplacement,
    private readonly pause: () => Promise<void>,
  ) {}

  async add(rows: RowChanges): Promise<void> {
    await this.pause()
    for (const [key, value] of rows) this.whole.changes.set(key, value)
    await this.inner.add(rows)
  }

  async finish(position: number): Promise<void> {
    await this.pause()
    this.whole.position = position
    await this.inner.finish(position)
  }

  view(): EngineView {
    return this.inner.view()
  }

  discard(): Promise<void> {
    return this.inner.discard()
  }
}
