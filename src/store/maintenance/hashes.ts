import { abortable } from '../../base/async/cancel-signal.js'
import { FairBudget } from '../../base/budgets/fair-budget.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { HashKVRequest, HashKVResponse, HashResponse } from '../../wire/index.js'
import { spreadTurnOf } from '../background-turn.js'
import type { StoreContext } from '../context.js'
import type { Compaction, Pause, StateHash } from '../mvcc/index.js'
import type { CallOptions } from '../store.js'
import type { Compactions } from './compaction.js'

type HashesParts = Pick<
  StoreContext,
  'engine' | 'state' | 'node' | 'headers' | 'clock' | 'nextTurn' | 'backgroundTurn'
> & { readonly compactions: Pick<Compactions, 'offsetWait' | 'hurry' | 'isDiskFull'> }

export interface HashOptions extends CallOptions {
  /** Recompute the hash even if one is cached for this revision. */
  readonly bypassCache?: boolean
}

/** A hash of the state after the entry at `index`. */
export interface IndexedHash {
  readonly kind: 'keys' | 'compaction'
  readonly index: number
  readonly revision: number
  /** For a compaction, that of the previous one. */
  readonly compactRevision: number
  readonly hash: number
}

/** Maximum concurrent hash requests; others wait. Each holds an engine view and some memory. */
const maxInFlight = 8
/** Number of compaction hashes to retain, as in etcd. */
const maxCompactions = 10
/** Larger stores are not hashed on compaction, to limit I/O. 2 GiB is etcd's default quota. */
const maxBytesAtCompaction = 2 * 1024 ** 3

/** Hashes this member's state incrementally, so that requests are not blocked. */
export class Hashes {
  readonly #parts: HashesParts
  readonly #slots = new FairBudget(maxInFlight)
  readonly #inFlight = new Set<Promise<StateHash>>()
  /**
   * Hashes of recent compactions by ascending revision, computed before the compacted rows were
   * removed.
   */
  readonly #compactions = new Map<number, Promise<StateHash | undefined>>()
  readonly #listeners: ((hash: IndexedHash) => void)[] = []
  /** The number of requests that are waiting for compaction hashes. */
  #waiting = 0
  #closed = false

  constructor(parts: HashesParts) {
    this.#parts = parts
    // As in etcd, compactions replayed at startup are not hashed.
    const indexAtStart = parts.node.lastIndex
    parts.state.onCompaction((compaction, index) => {
      if (index > indexAtStart) this.#hashCompaction(compaction, index)
    })
  }

  /** The members whose hash was found to differ from the majority's. */
  get differingMembers(): bigint[] {
    const { alarms } = this.#parts.state.keyValues
    return alarms.all.flatMap(({ memberId, memberStops }) => (memberStops ? memberId : []))
  }

  async hashKv(init: Partial<HashKVRequest>, options?: CallOptions): Promise<HashKVResponse> {
    const { revision } = HashKVRequest.create(init)
    const { state } = this.#parts
    return this.#hashAt(revision, options, (pause) =>
      state.keyValues.hashKeyValues(revision, pause),
    )
  }

  /**
   * Returns the hash that a compaction at this revision produced or would produce. HashKV is
   * unsuitable for comparing members: with no live keys, its result changes when the compaction is
   * applied, and the response does not show this.
   */
  comparableHash(asked: number, options?: HashOptions): Promise<HashKVResponse> {
    return this.#hashAt(asked, options, (pause) => {
      const { keyValues } = this.#parts.state
      const previousRevision = keyValues.compactedRevision
      const revision = asked > 0 ? asked : keyValues.revision
      if (revision > keyValues.revision) throw new MetastoreError('future-revision')
      if (revision < previousRevision) throw new MetastoreError('compacted')
      return keyValues.hashCompaction({ revision, previousRevision }, pause)
    })
  }

  /** Uses the cached compaction hash for this revision, if any. */
  async #hashAt(
    revision: number,
    options: HashOptions | undefined,
    compute: (pause: Pause) => Promise<StateHash>,
  ): Promise<HashKVResponse> {
    const compacted = options?.bypassCache === true ? undefined : this.#compactions.get(revision)
    const known = compacted && (await this.hurryDuring(abortable(compacted, options?.signal)))
    const { keyValues } = this.#parts.state
    const found = known ?? (await this.#run(options, compute))
    return HashKVResponse.create({
      header: this.#parts.headers.at(known === undefined ? found.revision : keyValues.revision),
      hash: found.hash,
      compactRevision: found.compactedRevision,
      hashRevision: found.hashRevision,
    })
  }

  async hash(options?: CallOptions): Promise<HashResponse> {
    const { keyValues } = this.#parts.state
    const found = await this.#run(options, (pause) => keyValues.hashAll(pause))
    return HashResponse.create({
      header: this.#parts.headers.at(found.revision),
      hash: found.hash,
    })
  }

  /** Computes HashKV of the current revision, giving way to writes. */
  async hashInBackground(options?: CallOptions): Promise<IndexedHash> {
    const { state, backgroundTurn } = this.#parts
    let index = 0
    const found = await this.#run(options, (pause) => {
      index = state.appliedIndex
      return state.keyValues.hashKeyValues(0, () => backgroundTurn().then(pause))
    })
    return indexed('keys', index, found)
  }

  /** Hashes compactions at full speed until `request` settles, because it may be waiting for them. */
  async hurryDuring<T>(request: Promise<T>): Promise<T> {
    this.#waiting++
    this.#parts.compactions.hurry()
    try {
      return await request
    } finally {
      this.#waiting--
    }
  }

  /** Adds a listener that receives the hash of each later compaction, unless that is skipped. */
  onCompactionHash(listener: (hash: IndexedHash) => void): void {
    this.#listeners.push(listener)
  }

  /** Aborts running hashes with `server-stopped` and waits for them. */
  async close(): Promise<void> {
    this.#closed = true
    this.#parts.compactions.hurry()
    this.#slots.rejectWaiting(new MetastoreError('server-stopped'))
    await Promise.allSettled([...this.#inFlight, ...this.#compactions.values()])
    this.#compactions.clear()
  }

  #run(
    { signal, client }: CallOptions = {},
    start: (pause: Pause) => Promise<StateHash>,
  ): Promise<StateHash> {
    return this.#slots.run(1, { signal, client }, async () => {
      if (this.#closed) throw new MetastoreError('server-stopped')
      const running = start(async () => {
        await this.#parts.nextTurn()
        if (signal?.aborted) throw signal.reason
        if (this.#closed) throw new MetastoreError('server-stopped')
      })
      this.#inFlight.add(running)
      return running.finally(() => this.#inFlight.delete(running))
    })
  }

  /**
   * Opens its view immediately, before the compacted rows are removed. Hashes are computed
   * serially.
   */
  #hashCompaction(compaction: Compaction, index: number): void {
    const { engine, state, clock, backgroundTurn } = this.#parts
    const { revision } = compaction
    // In a request, revision 0 means the current revision.
    if (revision === 0) return
    const before = [...this.#compactions.values()].at(-1)
    const { offsetWait } = this.#parts.compactions
    const turn = spreadTurnOf({
      clock,
      backgroundTurn,
      appliedIndex: () => state.appliedIndex,
      isAwaited: () => this.#waiting > 0 || state.compactedRevision > revision,
    })
    const pause = async () => {
      if (offsetWait !== undefined) await offsetWait
      await before
      await turn()
      const isWanted = this.#compactions.has(revision) && !this.#closed
      const isTooLarge = engine.sizes().inUseBytes > maxBytesAtCompaction
      // While the view is open, LevelDB copies the compacted rows and keeps their old tables too.
      const { isDiskFull } = this.#parts.compactions
      if (!isWanted || isTooLarge || isDiskFull) throw new MetastoreError('request-canceled')
    }
    // On failure, HashKV recomputes the hash from the remaining rows and reports its own errors.
    const hash = state.keyValues.hashCompaction(compaction, pause).catch(() => {
      this.#compactions.delete(revision)
      return undefined
    })
    this.#compactions.set(revision, hash)
    for (const listener of this.#listeners) {
      void hash.then((found) => found && listener(indexed('compaction', index, found)))
    }
    const [oldest] = this.#compactions.keys()
    if (this.#compactions.size > maxCompactions) this.#compactions.delete(oldest as number)
  }
}

function indexed(kind: IndexedHash['kind'], index: number, found: StateHash): IndexedHash {
  const { hash, hashRevision: revision, compactedRevision: compactRevision } = found
  return { kind, index, revision, compactRevision, hash }
}
