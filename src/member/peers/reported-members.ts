import { CancelSource } from '../../base/async/cancel-signal.js'
import type { Clock } from '../../base/time/clock.js'
import type { ClusterMember } from '../data-directory/member-identity.js'
import type { Describer } from '../environment.js'

export interface ReportedMembersParts {
  readonly clusterId: bigint
  readonly clock: Clock
  readonly intervalMs: number
  readonly openDescriber: (url: string) => Describer
}

/** What one peer has said. An empty one lists no members. */
export interface PeerReport {
  readonly members: readonly ClusterMember[]
  readonly appliedIndex: number
  readonly isAuthEnabled: boolean
  readonly isServing: boolean
}

/**
 * The cluster as the peers describe it. A member that lags may not know of a machine's addition, move or
 * return, and that machine may be the leader from which it would learn.
 */
export class ReportedMembers {
  readonly #parts: ReportedMembersParts
  readonly #closing = new CancelSource()
  #byUrl = new Map<string, PeerReport>()
  #askedMs = -Infinity
  #hasAskedAll = false

  constructor(parts: ReportedMembersParts) {
    this.#parts = parts
  }

  /** The latest response of each peer, which may be outdated. */
  get all(): PeerReport[] {
    return [...this.#byUrl.values()]
  }

  /** Whether a round of requests has ended, each with a response or a failure. */
  get hasAskedAll(): boolean {
    return this.#hasAskedAll
  }

  /** Asks these peers in the background, at most once per interval. */
  refresh(urls: readonly string[]): void {
    const { clock, intervalMs } = this.#parts
    if (clock.nowMs() - this.#askedMs < intervalMs) return
    this.#askedMs = clock.nowMs()
    this.#byUrl = new Map([...this.#byUrl].filter(([url]) => urls.includes(url)))
    // The rejected caller tries again, and so repeats a failed request.
    void Promise.allSettled(urls.map((url) => this.#ask(url))).then(() => {
      this.#hasAskedAll = true
    })
  }

  close(): void {
    this.#closing.abort(undefined)
  }

  async #ask(url: string): Promise<void> {
    using describer = this.#parts.openDescriber(url)
    const cluster = await describer.describe({ wantsSeedOffer: true }, { signal: this.#closing })
    const { clusterId, members, appliedIndex = 0, isEmpty } = cluster
    // One that has yet to load its data does not know whether that has authentication.
    if (clusterId !== this.#parts.clusterId || (members.length === 0 && !isEmpty)) return
    this.#byUrl.set(url, {
      members: members.map(({ memberId: id, name, peerUrls }) => ({ id, name, peerUrls })),
      appliedIndex,
      isAuthEnabled: cluster.isAuthEnabled,
      isServing: cluster.isServing === true,
    })
  }
}
