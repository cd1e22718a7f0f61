import type { CancelSignal } from '../../base/cancel-signal.js'
import { clusterIdOf } from '../../base/ids.js'
import type { PeerCluster } from '../../wire/index.js'
import type { MemberIdentity } from '../data-directory/data-directory.js'

export interface RestoredClusterOptions {
  readonly identity: MemberIdentity
  readonly describe: (url: string) => Promise<PeerCluster>
  /** Called if the peer's cluster was restored with this member. */
  readonly onFound: (peerId: bigint) => void
  readonly signal: CancelSignal
}

/**
 * A restore can give a cluster an ID that does not follow from its flags. Its members then reject one
 * of their own that starts empty as a stranger, instead of telling it that it has lost its data.
 */
export class RestoredClusterCheck {
  readonly #options: RestoredClusterOptions
  readonly #asking = new Map<bigint, Promise<unknown>>()

  constructor(options: RestoredClusterOptions) {
    this.#options = options
  }

  /** Call while the directory is empty. A failed request is repeated at the next mismatch. */
  mismatched(peerId: bigint): void {
    const { identity, describe, onFound, signal } = this.#options
    if (this.#asking.has(peerId)) return
    const urls = identity.initialMembers.find(({ id }) => id === peerId)?.peerUrls ?? []
    const requests = urls.map(async (url) => {
      if (wasRestoredWith(await describe(url), identity) && !signal.aborted) onFound(peerId)
    })
    this.#asking.set(
      peerId,
      Promise.allSettled(requests).then(() => this.#asking.delete(peerId)),
    )
  }

  /** Resolves when the requests in flight are done. */
  async settled(): Promise<void> {
    await Promise.all(this.#asking.values())
  }
}

/** A cluster whose ID follows from other initial members is a misconfiguration instead. */
function wasRestoredWith({ clusterId, founders }: PeerCluster, own: MemberIdentity): boolean {
  const ids = founders.map(({ memberId }) => memberId)
  return ids.includes(own.memberId) && ![own.clusterId, clusterIdOf(ids)].includes(clusterId)
}
