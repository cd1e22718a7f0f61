import type { MetastoreError } from '../../../base/errors/errors.js'
import type { Event } from '../../../wire/index.js'
import { KeySet } from '../key-set.js'
import type { WriteTransaction } from '../writes/write-transaction.js'
import type { CommandResponse } from './command-spec.js'

export interface Compaction {
  readonly revision: number
  /** The previous compacted revision, or -1. */
  readonly previousRevision: number
}

/** The effect of one entry. */
export interface ApplyOutcome {
  /** An error is a {@link Rejection}, or `response-too-large` for a write that was still applied. */
  readonly response: CommandResponse | MetastoreError
  /** The current revision after the entry. */
  readonly revision: number
  /** The number of {@link events}. */
  readonly eventCount: number
  /** A superset of the event keys. Much cheaper to compute than the events of a large deletion. */
  readonly affectedKeys: KeySet
  /** Built lazily. Read it in the same tick as the commit, while the rows still exist. */
  readonly events: readonly Event[]
  readonly compaction?: Compaction | undefined
}

export class Outcome implements ApplyOutcome {
  readonly response: CommandResponse | MetastoreError
  readonly revision: number
  readonly compaction: Compaction | undefined
  #made: readonly Event[] | undefined = undefined
  readonly #write: WriteTransaction | undefined

  constructor(
    response: CommandResponse | MetastoreError,
    revision: number,
    write: WriteTransaction | undefined,
    compaction?: Compaction,
  ) {
    this.response = response
    this.revision = revision
    this.#write = write
    this.compaction = compaction
  }

  get eventCount(): number {
    return this.#write?.eventCount ?? 0
  }

  get affectedKeys(): KeySet {
    return this.#write?.affectedKeys() ?? new KeySet()
  }

  get events(): readonly Event[] {
    this.#made ??= this.#write?.events() ?? []
    return this.#made
  }
}
