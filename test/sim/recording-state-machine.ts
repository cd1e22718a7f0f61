import type { Random } from '../../src/base/random.js'
import type { Clock } from '../../src/base/time/clock.js'
import type {
  AppliedEntry,
  RestoredState,
  SnapshotCapture,
  SnapshotSource,
  StateMachine,
} from '../../src/consensus/driver/index.js'

/** An applied entry. */
export interface AppliedRow {
  readonly index: number
  readonly text: string
}

/** The on-disk state of a state machine that handles its own persistence. */
export interface StoredRows {
  rows: readonly AppliedRow[]
  index: number
  snapshotMetadata?: Buffer | undefined
}

interface RecordingOptions {
  readonly persistence: 'on-disk' | 'in-memory'
  readonly stored: StoredRows
  readonly clock: Clock
  readonly random: Random
}

/** A state machine that records every payload, to reveal duplicate or missing applies. */
export class RecordingStateMachine implements StateMachine {
  readonly persistence: 'on-disk' | 'in-memory'
  rows: AppliedRow[]
  appliedIndex: number
  private listener: (index: number) => void = () => {}
  private flushing = false

  constructor(private readonly options: RecordingOptions) {
    this.persistence = options.persistence
    this.rows = [...options.stored.rows]
    this.appliedIndex = options.stored.index
  }

  get durableIndex(): number {
    return this.options.stored.index
  }

  onDurable(listener: (index: number) => void): void {
    this.listener = listener
  }

  apply(entries: readonly AppliedEntry[]): void | Promise<void> {
    if (this.options.random.below(2) === 0) return this.applyNow(entries)
    return new Promise((resolve, reject) => {
      this.options.clock.schedule(1, () => {
        try {
          resolve(this.applyNow(entries))
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  capture(): SnapshotCapture {
    const rows = [...this.rows]
    return { index: this.appliedIndex, chunks: chunksOf(rows), close: () => {} }
  }

  async restore(source: SnapshotSource): Promise<RestoredState> {
    const rows: AppliedRow[] = []
    for await (const chunk of source.chunks) rows.push(...JSON.parse(chunk.toString()))
    return {
      install: async () => {
        await new Promise<void>((resolve) => this.options.clock.schedule(1, resolve))
        this.rows = rows
        this.appliedIndex = source.index
        if (this.persistence !== 'on-disk') return
        const { stored } = this.options
        stored.rows = [...rows]
        stored.index = source.index
        stored.snapshotMetadata = source.metadata
        this.listener(stored.index)
      },
      discard: async () => {},
    }
  }

  get snapshotMetadata(): Buffer | undefined {
    return this.options.stored.snapshotMetadata
  }

  private applyNow(entries: readonly AppliedEntry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.appliedIndex + 1) throw new Error(`${entry.index} is out of order`)
      this.appliedIndex = entry.index
      if (entry.payload.length === 0) continue
      this.rows.push({ index: entry.index, text: entry.payload.toString() })
      entry.respond(entry.index)
    }
    if (this.persistence === 'on-disk') this.scheduleFlush()
  }

  private scheduleFlush(): void {
    if (this.flushing) return
    this.flushing = true
    const { clock, random, stored } = this.options
    clock.schedule(random.below(30), () => {
      this.flushing = false
      stored.rows = [...this.rows]
      stored.index = this.appliedIndex
      this.listener(stored.index)
    })
  }
}

async function* chunksOf(rows: readonly AppliedRow[]): AsyncGenerator<Buffer> {
  for (let start = 0; start < rows.length; start += 10) {
    yield Buffer.from(JSON.stringify(rows.slice(start, start + 10)))
  }
}
