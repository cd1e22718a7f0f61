import { invariant } from '../../base/errors/errors.js'
import { type Entry, type HardState, type LogPosition, noMember } from '../raft/index.js'

/**
 * Asserts that one group's writes form a valid Raft log. Recovery checks the same rules on what it
 * reads, where a violation looks like a damaged disk. Here it fails at the faulty write instead.
 */
export class WriteOrder {
  #lastIndex: number
  #lastTerm: number
  #hardState: HardState
  /** Entries up to here are in a snapshot or checkpoint. */
  #coveredIndex = 0

  /** `last` is the last entry in the log, or the snapshot if none follows it. */
  constructor(last: LogPosition, hardState: HardState) {
    this.#lastIndex = last.index
    this.#lastTerm = last.term
    this.#hardState = hardState
  }

  /** A snapshot replaces the whole log. */
  replace({ index, term }: LogPosition, mustSync: boolean): void {
    invariant(mustSync, 'a snapshot is synced')
    invariant(index >= this.#coveredIndex, 'snapshots never go back')
    this.#lastIndex = index
    this.#lastTerm = term
    this.#coveredIndex = index
  }

  /** A checkpoint covers a prefix of the log. */
  checkpoint(index: number, mustSync: boolean): void {
    invariant(mustSync, 'a checkpoint is synced')
    invariant(index <= this.#lastIndex, 'a checkpoint covers only entries that are in the log')
    invariant(index >= this.#coveredIndex, 'checkpoints never go back')
    this.#coveredIndex = index
  }

  append(entries: readonly Entry[], hardState: HardState | undefined, mustSync: boolean): void {
    if (entries.length > 0) this.#addEntries(entries, mustSync)
    if (hardState !== undefined) this.#setHardState(hardState, mustSync)
  }

  #addEntries(entries: readonly Entry[], mustSync: boolean): void {
    let index = (entries[0] as Entry).index - 1
    invariant(mustSync, 'entries are synced')
    invariant(index <= this.#lastIndex, 'a write leaves no gap in the log')
    invariant(index >= this.#hardState.commit, 'a write replaces no committed entry')
    invariant(index >= this.#coveredIndex, 'a write replaces no entry of a checkpoint')
    // After a truncation, the term of the preceding entry is not known here.
    let term = index === this.#lastIndex ? this.#lastTerm : 0
    for (const entry of entries) {
      invariant(entry.index === ++index, 'the entries of a write are contiguous')
      invariant(entry.term >= term, 'the terms of written entries never decrease')
      term = entry.term
    }
    this.#lastIndex = index
    this.#lastTerm = term
  }

  #setHardState(next: HardState, mustSync: boolean): void {
    const { term, vote, commit } = this.#hardState
    const keepsVote = next.term === term && next.vote === vote
    invariant(next.term >= term, 'the stored term never decreases')
    invariant(
      next.term > term || vote === noMember || keepsVote,
      'a stored vote stands for its term',
    )
    invariant(mustSync || keepsVote, 'a new term or vote is synced')
    invariant(next.commit >= commit, 'the stored commit index never decreases')
    invariant(next.commit <= this.#lastIndex, 'the stored commit index is within the log')
    this.#hardState = next
  }
}
