import { CancelSource } from '../../base/async/cancel-signal.js'
import { program } from '../../base/caller.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import { AlarmAction, AlarmRequest, AlarmType } from '../../wire/index.js'
import type { StoreContext } from '../context.js'

type HealthProbesParts = Pick<StoreContext, 'state' | 'node' | 'proposer' | 'clock'>

const pollIntervalMs = 10
/** An entry that takes longer makes clients' requests time out, so it no longer excuses a probe. */
const maxEntryMs = 7000

/**
 * Checks that linearizable reads and writes work. A probe does not wait for another client's large
 * delete or rollback: it also passes once that entry is all that holds it up.
 */
export class HealthProbes {
  readonly #parts: HealthProbesParts
  /** The partially applied entry that a probe saw last. */
  #seen: { readonly entry: object; readonly sinceMs: number } | undefined

  constructor(parts: HealthProbesParts) {
    this.#parts = parts
  }

  /** @throws MetastoreError the errors of a linearizable read */
  read(): Promise<void> {
    const { node } = this.#parts
    return this.#probe((signal) => {
      const busy = node.confirmCommit({ signal }).then(() => this.#untilBusy(() => true, signal))
      return Promise.race([node.readIndex({ signal }), busy])
    })
  }

  /**
   * Commits a no-op, because a leader with a hung or full disk can still serve reads.
   * @throws MetastoreError the errors of a write
   */
  write(): Promise<void> {
    const { node, proposer } = this.#parts
    const { lastIndex } = node
    const alarm = AlarmRequest.create({ action: AlarmAction.DEACTIVATE, alarm: AlarmType.NONE })
    const hasCommitted = () => node.durableCommit > lastIndex
    return this.#probe((signal) =>
      Promise.race([
        proposer.propose({ alarm }, { signal, caller: program }),
        this.#untilBusy(hasCommitted, signal),
      ]),
    )
  }

  /**
   * Whether this member is not a full voter yet. During joint consensus, a quorum still needs a
   * majority of the old voters, one of which is the dead member that this one replaces.
   */
  isJoining(): boolean {
    const { node } = this.#parts
    const { voters, votersOutgoing } = node.configuration
    return !(votersOutgoing.length > 0 ? votersOutgoing : voters).includes(node.status().nodeId)
  }

  async #probe(run: (signal: CancelSource) => Promise<unknown>): Promise<void> {
    const source = new CancelSource()
    try {
      await run(source)
    } finally {
      source.abort(new MetastoreError('context-canceled'))
    }
  }

  async #untilBusy(isConfirmed: () => boolean, signal: CancelSource): Promise<void> {
    while (!signal.aborted && !(this.#isApplyingLongEntry() && isConfirmed())) {
      await pause(this.#parts.clock, pollIntervalMs, signal)
    }
  }

  /** A member that is catching up applies many short entries, and is not healthy yet. */
  #isApplyingLongEntry(): boolean {
    const { state, clock } = this.#parts
    const entry = state.partialEntry
    if (entry === undefined) return false
    if (this.#seen?.entry !== entry) this.#seen = { entry, sinceMs: clock.nowMs() }
    const elapsedMs = clock.nowMs() - this.#seen.sinceMs
    return elapsedMs >= pollIntervalMs && elapsedMs < maxEntryMs
  }
}
