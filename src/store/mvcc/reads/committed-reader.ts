import type { ByteString } from '../../../base/encoding/bytes.js'
import type { MetastoreError } from '../../../base/errors/errors.js'
import type { Engine, EngineView } from '../../engine/engine.js'
import type { KeyIndex } from '../key-index/key-index.js'
import type { RowCache } from '../rows/row-cache.js'
import { type Pause, type ReadTurns, runSteps, type Steps } from '../steps.js'
import type { ByteShare } from './byte-budget.js'
import type { KeyReader } from './key-reader.js'
import type { OpenReads } from './open-reads.js'

export interface CommittedReaderParts {
  readonly engine: Engine
  readonly index: KeyIndex
  readonly cache: RowCache
  readonly reads: OpenReads
  readonly pause: Pause | undefined
  readonly keysPerTurn: number
}

/** Reads keys as they were committed at the time of the call. Its owner closes it. */
export class CommittedReader implements KeyReader {
  readonly index: KeyIndex
  readonly cache: RowCache
  readonly pause: Pause | undefined
  readonly keysPerTurn: number
  share: ByteShare | undefined
  readonly #engine: Engine
  readonly #reads: OpenReads
  readonly #turns: ReadTurns | undefined
  /** The oldest readable revision. */
  readonly #compactedRevision: number
  #view: EngineView | undefined
  #release: (() => void) | undefined

  constructor(
    parts: CommittedReaderParts,
    compactedRevision: number,
    share?: ByteShare,
    turns?: ReadTurns,
  ) {
    this.index = parts.index
    this.cache = parts.cache
    this.pause = turns?.pause ?? parts.pause
    this.#turns = turns
    this.keysPerTurn = parts.keysPerTurn
    this.share = share
    this.#engine = parts.engine
    this.#reads = parts.reads
    this.#compactedRevision = compactedRevision
  }

  get(row: ByteString): Buffer | undefined {
    return (this.#view ?? this.#engine).get(row)
  }

  getMany(rows: readonly ByteString[]): ReturnType<EngineView['getMany']> {
    const view = this.hold()
    return this.#turns?.load(() => view.getMany(rows)) ?? view.getMany(rows)
  }

  reportCorruption(error: MetastoreError): void {
    const rows = this.#view ?? this.#engine
    rows.reportCorruption?.(error)
  }

  /** Pins the history and opens a view. Done lazily, because most reads finish synchronously. */
  hold(): EngineView {
    this.#release ??= this.#reads.begin(this.#compactedRevision)
    this.#view ??= this.#engine.view()
    return this.#view
  }

  /** Runs a read, and then closes this reader. */
  finish<Result>(steps: Steps<Result>): Result | Promise<Result> {
    return runSteps(this.#closing(steps))
  }

  *#closing<Result>(steps: Steps<Result>): Steps<Result> {
    try {
      return yield* steps
    } finally {
      this.close()
    }
  }

  /** Idempotent. */
  close(): void {
    this.#view?.close()
    this.#release?.()
  }
}
