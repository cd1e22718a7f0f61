import { hasCode } from '../base/errors/errors.js'
import type { Bootstrap } from './bootstrap/bootstrap.js'
import type { DataExtent } from './identity/identity-gate.js'
import type { PeerHostOptions } from './peer-host.js'
import { removedError } from './self-replacement.js'
import type { Startup } from './startup.js'

/** Stops a member that its peers reject, unless it has left them with `--force-new-cluster`. */
export class PeerRejections
  implements Pick<PeerHostOptions, 'onRemoved' | 'onReplaced' | 'onOutvoted'>
{
  readonly #startup: Startup
  readonly #bootstrap: Bootstrap
  #hasPeers: (() => boolean) | undefined
  #earlyRemoval: Error | undefined
  #recording: Promise<void> | undefined

  constructor(startup: Startup, bootstrap: Bootstrap) {
    this.#startup = startup
    this.#bootstrap = bootstrap
    startup.cleanup.defer(async () => this.#recording)
  }

  readonly onRemoved = (isEmpty: boolean): void => {
    const { hasData, identity } = this.#bootstrap
    const error = removedError(this.#startup.configuration, identity, !isEmpty)
    if (hasData && this.#hasPeers === undefined) this.#earlyRemoval = error
    else if (this.#hasPeers?.() !== false) this.#report(error)
  }

  readonly onReplaced = (peerId: bigint): void => {
    this.#report(this.#bootstrap.replacedError(peerId))
  }

  readonly onOutvoted = (own: DataExtent, peers: ReadonlyMap<bigint, DataExtent>): void => {
    this.#report(this.#bootstrap.mismatchError(own, peers))
  }

  /** Until the store is open, the peers are the initial members, which this one may have left. */
  storeOpened(hasPeers: () => boolean): void {
    this.#hasPeers = hasPeers
    if (this.#earlyRemoval !== undefined && hasPeers()) this.#report(this.#earlyRemoval)
  }

  #report(error: Error): void {
    const { configuration, environment, fatalErrors } = this.#startup
    if (this.#bootstrap.hasData && configuration.forceNewCluster) return
    if (hasCode(error, 'data-lost')) {
      this.#recording ??= this.#bootstrap.lossMarker?.write().catch((cause: unknown) => {
        environment.logger.warn('failed to record that this member has lost its data', {
          error: cause,
        })
      })
    }
    fatalErrors.report(error)
  }
}
