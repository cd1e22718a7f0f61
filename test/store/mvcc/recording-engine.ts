import type { ByteString } from '../../../src/base/encoding/bytes.js'
import type { Engine, EngineView, RowChanges } from '../../../src/store/engine/index.js'
import { MemoryEngine } from '../../../src/store/engine/index.js'

/** Records commits so that a crash can be simulated by replaying a prefix of them. */
export class RecordingEngine implements Engine {
  readonly kind = 'level'
  readonly failure = undefined
  readonly commits: (readonly [changes: RowChanges, position: number])[] = []
  reclaims = 0
  /** Current and peak number of unflushed commits. */
  unflushed = 0
  mostUnflushed = 0
  totalBytes = 0
  durablePosition = 0
  congested = false
  /** Blocks flush and reclaim until it resolves. */
  hold: Promise<void> | undefined
  readonly #rows = new MemoryEngine()

  /** An engine that contains only these commits. */
  static after(commits: RecordingEngine['commits']): RecordingEngine {
    const engine = new RecordingEngine()
    for (const [changes, position] of commits) engine.commit(changes, position)
    return engine
  }

  get(key: ByteString): Buffer | undefined {
    return this.#rows.get(key)
  }

  view(): EngineView {
    return this.#rows.view()
  }

  commit(changes: RowChanges, position: number): void {
    this.commits.push([changes, position])
    this.mostUnflushed = Math.max(this.mostUnflushed, ++this.unflushed)
    this.#rows.commit(changes, position)
  }

  onDurable(): void {}
  onFailure(): void {}

  sizes(): { totalBytes: number; inUseBytes: number } {
    return { totalBytes: this.totalBytes, inUseBytes: this.totalBytes }
  }

  async flush(): Promise<void> {
    await this.hold
    this.unflushed = 0
  }

  async reclaim(): Promise<void> {
    await this.hold
    this.reclaims++
  }

  close(): Promise<void> {
    return this.#rows.close()
  }

  /** All rows, as comparable strings. */
  async allRows(): Promise<string[]> {
    const view = this.view()
    const scan = view.scan({ gte: '', lt: undefined })
    const rows: string[] = []
    for (;;) {
      const chunk = await scan.next(1000)
      if (chunk.length === 0) break
      rows.push(...chunk.map(({ key, value }) => `${key} ${value.toString('latin1')}`))
    }
    view.close()
    return rows
  }
}
