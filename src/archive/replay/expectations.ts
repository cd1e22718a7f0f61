import { MetastoreError } from '../../base/errors/errors.js'
import type { Compaction, KeyValueState } from '../../store/mvcc/index.js'
import type { Position, RecordedHash } from '../format/index.js'

/** A compaction's hash is computed in the background, so it can be in a much later segment. */
const keptCompactions = 64

export const noPause = (): Promise<void> => Promise.resolve()

/** What the cluster recorded about the state after the entry `index`. */
type Expectation = Position | RecordedHash

/** Compares a replayed state with the revisions and hashes that the cluster recorded. */
export class Expectations {
  /** The number of hashes that matched. */
  checkedHashes = 0
  readonly #state: KeyValueState
  readonly #onMatch: () => void
  /** By descending index. */
  readonly #pending: Expectation[] = []
  /** The hashes of the latest compactions, by revision. */
  readonly #compactions = new Map<number, number>()
  /** The last revisions at which each kind of check passed, or 0. */
  readonly #confirmed = { position: 0, hash: 0 }

  constructor(state: KeyValueState, onMatch: () => void) {
    this.#state = state
    this.#onMatch = onMatch
  }

  /** Commit and call {@link check} once this entry is applied. */
  get nextIndex(): number {
    return this.#pending.at(-1)?.index ?? Number.POSITIVE_INFINITY
  }

  add(position: Position, hashes: readonly RecordedHash[]): void {
    this.#pending.push(position, ...hashes)
    this.#pending.sort((left, right) => right.index - left.index)
  }

  /** Call as soon as the compaction is committed. */
  async compacted(compaction: Compaction): Promise<void> {
    const { hash } = await this.#state.hashCompaction(compaction, noPause)
    const hashes = this.#compactions.set(compaction.revision, hash)
    if (hashes.size > keptCompactions) hashes.delete(Math.min(...hashes.keys()))
  }

  /** Checks all that is recorded up to the committed entry. @throws MetastoreError `data-corrupt` */
  async check(): Promise<void> {
    while (this.nextIndex <= this.#state.appliedIndex) {
      const expected = this.#pending.pop() as Expectation
      if ('hash' in expected) await this.#checkHash(expected)
      else this.#checkPosition(expected)
    }
  }

  #checkPosition({ index, revision }: Position): void {
    const state = this.#state
    if (index < state.appliedIndex) return
    if (revision !== state.revision) {
      const problem = `log entry ${index} gives revision ${state.revision}, but the cluster had revision ${revision}`
      throw divergence(problem, this.#confirmed.position)
    }
    this.#confirmed.position = revision
  }

  async #checkHash(expected: RecordedHash): Promise<void> {
    const hash = await this.#hashLike(expected)
    if (hash === undefined) return
    if (hash !== expected.hash) {
      const problem = `revision ${expected.revision} has hash ${hash}, but the cluster recorded ${expected.hash}`
      throw divergence(problem, this.#confirmed.hash)
    }
    this.checkedHashes++
    this.#onMatch()
    this.#confirmed.hash = Math.max(this.#confirmed.hash, expected.revision)
  }

  /** Returns undefined if the hash covers history that the state no longer has. */
  async #hashLike(expected: RecordedHash): Promise<number | undefined> {
    const state = this.#state
    const { kind, index, revision, compactRevision } = expected
    if (kind === 'compaction') return this.#compactions.get(revision)
    const isCurrent = index === state.appliedIndex
    if (kind === 'all') return isCurrent ? (await state.hashAll(noPause)).hash : undefined
    if (!isCurrent && compactRevision !== state.compactedRevision) return undefined
    return (await state.hashKeyValues(Math.min(revision, state.revision), noPause)).hash
  }
}

function divergence(problem: string, confirmedRevision: number): MetastoreError {
  const advice =
    confirmedRevision === 0
      ? 'nothing can be restored from this snapshot'
      : `the last point that can be restored is revision ${confirmedRevision}`
  const message = `the replayed state differs from the cluster's: ${problem}; ${advice}`
  return new MetastoreError('data-corrupt', message)
}
