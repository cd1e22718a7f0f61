import type { DataExtent } from '../admission/identity-gate.js'
import type { MarkerKind } from '../data-directory/markers.js'
import { mismatchError, removedError, replacedError } from '../errors.js'
import type { IdentifiedStartup } from '../startup.js'

/** Stops a member that its peers reject, unless it has left them with `--force-new-cluster`. */
export class PeerRejections {
  readonly #startup: IdentifiedStartup
  #hasPeers: (() => boolean) | undefined
  #earlyRemoval: (() => void) | undefined
  #hasLeft: boolean
  #recording: Promise<void> | undefined

  constructor(startup: IdentifiedStartup) {
    this.#startup = startup
    this.#hasLeft = startup.start.kind === 'force'
    startup.cleanup.defer(async () => this.#recording)
  }

  onRemoved(isEmpty: boolean): void {
    const { configuration, identity } = this.#startup
    if (isEmpty) this.#report(removedError(configuration, identity, 'data-lost'), 'data-lost')
    else if (this.#hasPeers === undefined) this.#earlyRemoval = () => this.onRemoved(false)
    else if (this.#hasPeers()) this.#report(removedError(configuration, identity))
  }

  onReplaced(peerId: bigint): void {
    const { configuration, identity } = this.#startup
    this.#report(replacedError(configuration, identity.memberId, peerId), 'data-lost')
  }

  onOutvoted(own: DataExtent, peers: ReadonlyMap<bigint, DataExtent>, hasQuorum: boolean): void {
    // A survivor records nothing, so that it carries on if the others get their volumes back.
    const isSurvivor =
      !hasQuorum && [...peers.values()].every(({ revision = 0 }) => revision <= (own.revision ?? 0))
    const error = mismatchError(this.#startup.configuration, own, peers)
    this.#report(error, isSurvivor ? undefined : 'outvoted')
  }

  /** Until the store is open, the peers are the initial members, which this one may have left. */
  storeOpened(hasPeers: () => boolean, isForcedStart: boolean): void {
    this.#hasLeft ||= isForcedStart && this.#startup.start.kind === 'restart'
    this.#hasPeers = hasPeers
    this.#earlyRemoval?.()
  }

  #report(error: Error, marker?: MarkerKind): void {
    const { environment, fatalErrors, markers, identity } = this.#startup
    if (this.#hasLeft) return
    if (marker !== undefined) {
      this.#recording ??= markers.write(marker, identity.memberId).catch((cause: unknown) => {
        environment.logger.warn('failed to record that the peers have rejected this member', {
          error: cause,
        })
      })
    }
    fatalErrors.report(error)
  }
}
