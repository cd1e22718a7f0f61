import type { DataExtent } from '../admission/identity-gate.js'
import type { MarkerKind } from '../data-directory/markers.js'
import { mismatchError, removedError, replacedError, supersededError } from '../errors.js'
import type { IdentifiedStartup } from '../startup.js'

/** Stops a member that its peers reject, unless it has left them with `--force-new-cluster`. */
export class PeerRejections {
  readonly #startup: IdentifiedStartup
  #heeds: ((peerId: bigint) => boolean) | undefined
  /** The peers that reported a removal before the store was open. */
  readonly #earlyReporters = new Set<bigint>()
  #hasLeft: boolean
  #recording: Promise<void> | undefined

  constructor(startup: IdentifiedStartup) {
    this.#startup = startup
    this.#hasLeft = startup.start.kind === 'force'
    startup.cleanup.defer(async () => this.#recording)
  }

  onRemoved(peerId: bigint, isEmpty: boolean): void {
    const { configuration, identity } = this.#startup
    if (isEmpty) this.#report(removedError(configuration, identity, 'data-lost'), 'data-lost')
    else if (this.#heeds === undefined) this.#earlyReporters.add(peerId)
    else if (this.#heeds(peerId)) this.#report(removedError(configuration, identity), 'removed')
  }

  /** Also recorded, because the commit of the removal may not be durable here. */
  onRemovalApplied(): void {
    const { configuration, identity } = this.#startup
    this.#stop(removedError(configuration, identity), 'removed')
  }

  /** Applies after a forced start too, because the recovery came later. */
  onSuperseded(): void {
    const { configuration, identity } = this.#startup
    this.#stop(supersededError(configuration, identity), 'removed', 'superseded')
  }

  onReplaced(peerId: bigint): void {
    const { configuration, identity } = this.#startup
    this.#report(replacedError(configuration, identity.memberId, peerId), 'data-lost')
  }

  onSecondCluster(
    own: DataExtent,
    peers: ReadonlyMap<bigint, DataExtent>,
    hasQuorum: boolean,
  ): void {
    // A survivor records nothing, so that it carries on if the others get their volumes back.
    const isSurvivor =
      !hasQuorum && [...peers.values()].every(({ revision = 0 }) => revision <= (own.revision ?? 0))
    const error = mismatchError(this.#startup.configuration, own, peers)
    this.#report(error, isSurvivor ? undefined : 'outvoted')
  }

  /** Until the store is open, the peers are the initial members, which this one may have left. */
  storeOpened(heeds: (peerId: bigint) => boolean, isForcedStart: boolean): void {
    this.#hasLeft ||= isForcedStart && this.#startup.start.kind === 'restart'
    this.#heeds = heeds
    for (const peerId of this.#earlyReporters) this.onRemoved(peerId, false)
  }

  #report(error: Error, marker?: MarkerKind): void {
    if (!this.#hasLeft) this.#stop(error, marker)
  }

  #stop(error: Error, marker: MarkerKind | undefined, reason?: MarkerKind): void {
    const { environment, fatalErrors, markers, identity } = this.#startup
    if (marker !== undefined) {
      this.#recording ??= markers
        .write(marker, identity.memberId)
        .then(() => reason && markers.write(reason, identity.memberId))
        .catch((cause: unknown) => {
          environment.logger.warn('failed to record that the peers have rejected this member', {
            error: cause,
          })
        })
    }
    fatalErrors.report(error)
  }
}
