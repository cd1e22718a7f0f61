import type { MetastoreError } from '../../../base/errors/errors.js'
import type { Command, Event } from '../../../wire/index.js'
import { KeySet } from '../key-set.js'
import type { WriteTransaction } from '../writes/write-transaction.js'
import type { CommandResponse } from './command-spec.js'
import { type EffectiveCommand, effectiveCommand } from './effective-command.js'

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
  /** Whether the state is as it would be without the entry. Even a rejection can raise an alarm. */
  readonly changedNothing: boolean
  /** Takes the entry's command. Returns undefined if all of it is needed to repeat its changes. */
  effectiveOf(command: Command): EffectiveCommand | undefined
  /** The stored values that the entry wrote again, which its own size does not show. */
  readonly copiedBytes?: number
  /** The keys and values in its response. */
  readonly responseBytes?: number
}

export class Outcome implements ApplyOutcome {
  readonly response: CommandResponse | MetastoreError
  readonly revision: number
  readonly compaction: Compaction | undefined
  changedNothing = false
  /** The handler's response, if the entry's changes follow from its writes to keys alone. */
  responseOfWrites: CommandResponse | undefined = undefined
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

  effectiveOf(command: Command): EffectiveCommand | undefined {
    const response = this.responseOfWrites
    const write = this.#write
    return response && write && effectiveCommand(command, response, write)
  }

  get copiedBytes(): number {
    return this.#write?.copiedBytes ?? 0
  }

  get responseBytes(): number {
    return this.#write?.responseBytes ?? 0
  }

  get affectedKeys(): KeySet {
    return this.#write?.affectedKeys() ?? new KeySet()
  }

  get events(): readonly Event[] {
    this.#made ??= this.#write?.events() ?? []
    return this.#made
  }
}
