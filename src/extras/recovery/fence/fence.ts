import { decodeAncestry, isReplaced } from '../../../archive/format/index.js'
import { startJob } from '../../../base/async/jobs.js'
import { pause } from '../../../base/time/clock.js'
import { clusterWaitOf } from '../../../member/cluster-wait.js'
import type { PeerHost } from '../../../member/peers/peer-host.js'
import type { PeerRejections } from '../../../member/peers/peer-rejections.js'
import { type IdentifiedStartup, startsEmpty } from '../../../member/startup.js'
import type { ReplicatedStore } from '../../../store/index.js'
import { originOf } from '../ancestry/peer-history.js'
import { recordForcedFork } from './forced-fork.js'
import { ForkSources } from './fork-sources.js'

/** How long a start waits for a backup or a peer that does not respond. */
const startTimeoutMs = 2000
/** An ordinary election must cost no requests. */
const electionGraceMs = 5000
const replayPollMs = 10

/** Stops a member whose history a recovery has replaced. ../README.md has the argument. */
export class Fence {
  readonly #startup: IdentifiedStartup
  readonly #peers: PeerHost
  readonly #rejections: PeerRejections
  readonly #sources: ForkSources
  readonly #closing = new AbortController()
  /** Undefined until the log has any fork that this start adds. */
  #guarded: { readonly store: ReplicatedStore; readonly isReplayed: () => boolean } | undefined

  /** Starts asking, so that the responses arrive while the store opens. */
  constructor(startup: IdentifiedStartup, peers: PeerHost, rejections: PeerRejections) {
    this.#startup = startup
    this.#peers = peers
    this.#rejections = rejections
    this.#sources = new ForkSources(startup, peers, this.#closing.signal, () => this.#judge())
    // Closing waits for no response, because a call to a hung file system cannot be canceled.
    startup.cleanup.defer(() => this.#closing.abort())
    if (!startsEmpty(startup.start.kind)) void this.#sources.ask()
  }

  /**
   * Checks now, and then for as long as the member runs. Call before clients are served or anything is archived.
   * @throws MetastoreError `member-removed`
   */
  async guard(store: ReplicatedStore): Promise<void> {
    const startup = this.#startup
    const { configuration, environment, cleanup, start, recovery, fatalErrors } = startup
    cleanup.defer(() => this.#closing.abort())
    if (startsEmpty(start.kind)) return this.#watch(store)
    await clusterWaitOf(startup, startTimeoutMs).untilDone(this.#sources.ask())
    if (start.kind === 'force' && store.isForcedStart && recovery?.seed === undefined) {
      const recorded = recordForcedFork(startup, store, this.#sources.forks).then(
        () => this.#watch(store),
        (error: unknown) => environment.logger.warn('failed to record the forced start', { error }),
      )
      await clusterWaitOf(startup, configuration.waitClusterReadyTimeoutMs).untilDone(recorded)
      return
    }
    this.#watch(store)
    const replay = async () => {
      const { signal } = this.#closing
      while (!signal.aborted && !this.#guarded?.isReplayed() && this.#knowsLaterFork(store))
        await pause(environment.clock, replayPollMs, signal)
    }
    await clusterWaitOf(startup).untilDone(replay())
    this.#judge()
    fatalErrors.signal.throwIfAborted()
  }

  /** @throws MetastoreError `member-removed`, or an error of the backup */
  async checkBackup(signal: AbortSignal): Promise<void> {
    await this.#sources.readBackup(signal)
    this.#startup.fatalErrors.signal.throwIfAborted()
  }

  /** Whether the store's history began with a recovery that the backup was not known to have when it was last read. */
  isUnpublished(store: ReplicatedStore): boolean {
    const fork = decodeAncestry(store.recorded.ancestry)?.at(-1)
    if (fork === undefined || fork.replaces.length === 0) return false
    return !this.#sources.published?.some(({ id }) => id === fork.id)
  }

  /** Asks everyone again in the background, unless that has just been done. */
  askAgain(): void {
    void this.#sources.ask(true)
  }

  #watch(store: ReplicatedStore): void {
    const { clock } = this.#startup.environment
    const { commit } = store.getRaftStatus()
    const { index } = store.recorded.logEnd
    // A member records a fork while it is alone, and a crash can lose the commit index of that entry.
    const isReplayed = () =>
      store.getRaftStatus().applied >= (this.#peers.recordedMembers.length > 1 ? commit : index)
    this.#guarded = { store, isReplayed }
    let hadLeaderMs = clock.nowMs()
    const run = () => {
      if (store.getRaftStatus().leaderId !== 0n) hadLeaderMs = clock.nowMs()
      void this.#sources.ask(clock.nowMs() - hadLeaderMs >= electionGraceMs)
      this.#judge()
    }
    startJob('checking for a later recovery', { clock, signal: this.#closing.signal, run })
  }

  #knowsLaterFork(store: ReplicatedStore): boolean {
    const sinceMs = decodeAncestry(store.recorded.ancestry)?.at(-1)?.dateMs ?? 0
    return this.#sources.forks.some(({ dateMs }) => dateMs > sinceMs)
  }

  #judge(): void {
    const { identity, fatalErrors } = this.#startup
    const { forks } = this.#sources
    if (forks.length === 0 || this.#closing.signal.aborted || fatalErrors.signal.aborted) return
    if (!this.#guarded?.isReplayed()) return
    const { store } = this.#guarded
    // While a new member replays the log, its data predates the fork and looks replaced.
    // So wait until it has published its version, which it does after catching up.
    if (store.versionOf(identity.memberId) === undefined) return
    const { bootstrap, ancestry: text } = store.recorded
    const origins = bootstrap ? [originOf(identity.clusterId, bootstrap)] : []
    const ancestry = decodeAncestry(text)
    if (ancestry === undefined || !isReplaced({ origins, ancestry }, forks)) return
    this.#rejections.onSuperseded()
    // A graceful shutdown would still acknowledge and archive writes.
    store.halt()
  }
}
