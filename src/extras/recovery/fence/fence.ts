import { decodeAncestry, type Fork, isReplaced } from '../../../archive/format/index.js'
import { startJob } from '../../../base/async/jobs.js'
import { pause, withDeadline } from '../../../base/time/clock.js'
import { type Problem, problem } from '../../../domain/problems/kinds.js'
import { type ClusterWait, clusterWaitOf } from '../../../member/cluster-wait.js'
import type { PeerHost } from '../../../member/peers/peer-host.js'
import type { PeerRejections } from '../../../member/peers/peer-rejections.js'
import { type IdentifiedStartup, startsEmpty } from '../../../member/startup.js'
import type { ReplicatedStore } from '../../../store/index.js'
import type { ArchiveMemory } from '../../backup/archive-memory.js'
import { absentMembers } from '../ancestry/awaited.js'
import { originOf } from '../ancestry/peer-history.js'
import { recordForcedFork } from './forced-fork.js'
import { ForkSources } from './fork-sources.js'

/** How long a start waits for a backup or a peer that does not respond. */
const startTimeoutMs = 2000
/** An ordinary election must cost no requests. */
const electionGraceMs = 5000
const replayPollMs = 10
const statusTimeoutMs = 1000
/** A seed dates its fork just before the backup shows that it is starting, and by another clock. */
const forkDateMarginMs = 2000

/** Stops a member whose history a recovery has replaced. ../README.md has the argument. */
export class Fence {
  readonly #startup: IdentifiedStartup
  readonly #peers: PeerHost
  readonly #rejections: PeerRejections
  readonly #memory: ArchiveMemory
  readonly #sources: ForkSources
  readonly #closing = new AbortController()
  #store: ReplicatedStore | undefined
  #backupWait: ClusterWait | undefined
  #askingPeers: Promise<void> | undefined
  /**
   * The latest recovery in the backup that claims to replace this member's history, but is ignored:
   * this cluster used the backup after that recovery's date, and its marker was not there.
   */
  #outlived: Fork | undefined
  /** Undefined until the log has any fork that this start adds. */
  #guarded: { readonly store: ReplicatedStore; readonly isReplayed: () => boolean } | undefined

  /** Starts reading the backup, so that its response arrives while the store opens. */
  constructor(
    startup: IdentifiedStartup,
    peers: PeerHost,
    rejections: PeerRejections,
    memory: ArchiveMemory,
  ) {
    this.#startup = startup
    this.#peers = peers
    this.#rejections = rejections
    this.#memory = memory
    this.#sources = new ForkSources(startup, peers, this.#closing.signal, () => this.#judgeSoon())
    // Closing waits for no response, because a call to a hung file system cannot be canceled.
    startup.cleanup.defer(() => this.#closing.abort())
    if (!startsEmpty(startup.start.kind)) void this.#sources.ask()
  }

  /** Begins the wait of {@link guard} for the backup, so that it overlaps with the start's other reads. */
  beginWait(): void {
    this.#backupWait = clusterWaitOf(this.#startup, startTimeoutMs)
  }

  /**
   * Checks now, and then for as long as the member runs. Call before clients are served or anything is archived.
   * @throws MetastoreError `member-removed`
   */
  async guard(store: ReplicatedStore): Promise<void> {
    const startup = this.#startup
    const { configuration, environment, cleanup, start, recovery, fatalErrors } = startup
    cleanup.defer(() => this.#closing.abort())
    this.#store = store
    this.#noteAwaited(store)
    if (startsEmpty(start.kind)) return this.#watch(store)
    const wait = clusterWaitOf(startup, startTimeoutMs)
    await Promise.all([
      (this.#backupWait ?? wait).untilDone(this.#sources.ask()),
      wait.untilDone(this.#sources.askPeers()),
    ])
    if (start.kind === 'force' && store.status.isForcedStart && recovery?.seed === undefined) {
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
    await this.#judge()
    fatalErrors.signal.throwIfAborted()
  }

  /** @throws MetastoreError `member-removed`, or an error of the backup */
  async checkBackup(signal: AbortSignal): Promise<void> {
    await this.#sources.readBackup(signal)
    await this.#judge()
    this.#startup.fatalErrors.signal.throwIfAborted()
  }

  get problems(): Problem[] {
    const fork = this.#outlived
    if (fork === undefined) return []
    const found = problem(
      'recovery-ignored',
      `the backup has the marker of a recovery at ${new Date(fork.dateMs).toISOString()}, which was not there when this cluster used its backup afterwards`,
    )
    return [found]
  }

  /** Whether the store's history began with a recovery that the backup was not known to have when it was last read. */
  isUnpublished(store: ReplicatedStore): boolean {
    const fork = decodeAncestry(store.status.recorded.ancestry)?.at(-1)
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
    const { index } = store.status.recorded.logEnd
    // A member records a fork while it is alone, and a crash can lose the commit index of that entry.
    const isReplayed = () =>
      store.getRaftStatus().applied >= (this.#peers.recordedMembers.length > 1 ? commit : index)
    this.#guarded = { store, isReplayed }
    let hadLeaderMs = clock.nowMs()
    const run = () => {
      if (store.getRaftStatus().leaderId !== 0n) hadLeaderMs = clock.nowMs()
      const isLeaderless = clock.nowMs() - hadLeaderMs >= electionGraceMs
      void this.#sources.ask(isLeaderless || this.#outlived !== undefined)
      this.#judgeSoon()
    }
    startJob('checking for a later recovery', { clock, signal: this.#closing.signal, run })
  }

  #knowsLaterFork(store: ReplicatedStore): boolean {
    const sinceMs = decodeAncestry(store.status.recorded.ancestry)?.at(-1)?.dateMs ?? 0
    return this.#sources.forks.some(({ dateMs }) => dateMs > sinceMs)
  }

  #noteAwaited(store: ReplicatedStore): void {
    const fork = decodeAncestry(store.status.recorded.ancestry)?.at(-1)
    this.#sources.awaited = fork ? absentMembers(fork) : []
  }

  /** A store that cannot be read reports that itself, and the job judges again. */
  #judgeSoon(): void {
    this.#judge().catch(() => {})
  }

  async #judge(): Promise<void> {
    if (this.#store === undefined || this.#closing.signal.aborted) return
    this.#noteAwaited(this.#store)
    const [reported] = this.#replacing(this.#sources.reported)
    if (reported !== undefined) return this.#stop(reported, 'a peer')
    if (this.#replacing(this.#sources.published).some((fork) => !this.#isOutlived(fork))) {
      this.#askingPeers ??= this.#learnLastCheck()
      await this.#askingPeers
      this.#askingPeers = undefined
    }
    const latest = this.#replacing(this.#sources.published).at(-1)
    if (latest !== undefined && !this.#isOutlived(latest)) this.#stop(latest, 'the backup')
    else this.#outlived = latest
  }

  /** Returns those of `forks` that name this member's history. Empty until that is known, and once it stops. */
  #replacing(forks: readonly Fork[] = []): Fork[] {
    const { identity, fatalErrors } = this.#startup
    if (forks.length === 0 || this.#closing.signal.aborted || fatalErrors.signal.aborted) return []
    if (!this.#guarded?.isReplayed()) return []
    const { store } = this.#guarded
    // While a new member replays the log, its data predates the fork and looks replaced.
    // So wait until it has published its version, which it does after catching up.
    if (store.status.versionOf(identity.memberId) === undefined) return []
    const { bootstrap, ancestry: text } = store.status.recorded
    const origins = bootstrap ? [originOf(identity.clusterId, bootstrap)] : []
    const ancestry = decodeAncestry(text)
    return ancestry ? forks.filter((fork) => isReplaced({ origins, ancestry }, [fork])) : []
  }

  /** Whether the cluster has used its backup since the fork, and found no sign of it. It was then made in a copy. */
  #isOutlived({ dateMs }: Fork): boolean {
    return this.#memory.checkedMs > dateMs + forkDateMarginMs
  }

  /** This member may have been down, or not have joined yet, when its cluster last used the backup. */
  async #learnLastCheck(): Promise<void> {
    const { environment, identity } = this.#startup
    const deadline = {
      clock: environment.clock,
      timeoutMs: statusTimeoutMs,
      signal: this.#closing.signal,
    }
    const others = this.#peers.recordedMembers.filter(({ id }) => id !== identity.memberId)
    const statuses = await withDeadline(deadline, (signal) =>
      Promise.all(
        others.map(({ id }) => this.#peers.requests.statusOf(id, signal).catch(() => undefined)),
      ),
    ).catch(() => [])
    const times = statuses.map((status) => status?.archive?.checkedMs ?? 0)
    this.#memory.checkedMs = Math.max(this.#memory.checkedMs, ...times)
  }

  #stop({ dateMs }: Fork, source: string): void {
    const recoveredAt = new Date(dateMs).toISOString()
    this.#startup.environment.logger.warn('found a later recovery of this cluster', {
      source,
      recoveredAt,
    })
    this.#rejections.onSuperseded()
    // A graceful shutdown would still acknowledge and archive writes.
    this.#store?.halt()
  }
}
