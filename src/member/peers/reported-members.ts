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

/**
 * The members as the peers list them. A member that lags may know of a machine's removal but not of
 * its return, and that machine may be the leader from which it would learn.
 */
export class ReportedMembers {
  readonly #parts: ReportedMembersParts
  readonly #closing = new CancelSource()
  #byUrl = new Map<string, readonly ClusterMember[]>()
  #askedMs = -Infinity

  constructor(parts: ReportedMembersParts) {
    this.#parts = parts
  }

  /** May include members that have been removed since. */
  get all(): ClusterMember[] {
    return [...this.#byUrl.values()].flat()
  }

  /** Asks these peers in the background, at most once per interval. */
  refresh(urls: readonly string[]): void {
    const { clock, intervalMs } = this.#parts
    if (clock.nowMs() - this.#askedMs < intervalMs) return
    this.#askedMs = clock.nowMs()
    this.#byUrl = new Map([...this.#byUrl].filter(([url]) => urls.includes(url)))
    // The rejected caller tries again, and so repeats a failed request.
    for (const url of urls) this.#ask(url).catch(() => {})
  }

  close(): void {
    this.#closing.abort(undefined)
  }

  async #ask(url: string): Promise<void> {
    const describer = this.#parts.openDescriber(url)
    try {
      const { clusterId, members } = await describer.describe({}, { signal: this.#closing })
      if (clusterId !== this.#parts.clusterId) return
      const listed = members.map(({ memberId: id, name, peerUrls }) => ({ id, name, peerUrls }))
      this.#byUrl.set(url, listed)
    } finally {
      describer.close()
    }
  }
}
