import type { MemberActivities, MemberStatuses } from '../../api/grpc/index.js'
import type { CancelSignal } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause, withDeadline } from '../../base/time/clock.js'
import type { PeerReceiver, Transport } from '../../consensus/driver/index.js'
import type { HashOptions } from '../../store/index.js'
import {
  type GetClientActivityRequest,
  GetClientActivityResponse,
  HashKVResponse,
  type Introduction,
  MemberStatus,
  ProcessRequest,
  TakenPartResponse,
  WallClockResponse,
} from '../../wire/index.js'
import type { IdentityGate } from '../identity/identity-gate.js'

const defaultTimeoutMs = 5000
/** Delay between checks for an open store, and before trying a peer's next URL. */
const retryIntervalMs = 20

export interface BootstrapCheckOptions {
  /** Carries peer requests that belong to no Raft group. Closed by {@link BootstrapCheck.close}. */
  readonly transport: Transport
  readonly identityGate: Pick<
    IdentityGate,
    'connected' | 'remembers' | 'respond' | 'isOpenTo' | 'openTo'
  >
  readonly isConnected: (id: bigint) => boolean
  /** Whether the last connection attempt timed out. Default: false. */
  readonly isLate?: (id: bigint) => boolean
  /** Whether the peer runs a release that does not support the check. Default: false. */
  readonly isIncompatible?: (id: bigint) => boolean
  /**
   * Whether this member starts with data. If so, it responds to peers only once its store is open.
   */
  readonly hasData: boolean
  readonly clock: Clock
  /** The wall clock to report to peers. */
  readonly dateMs: () => number
  /** How long to wait for connected peers to respond. Default: 5,000. */
  readonly timeoutMs?: number
}

/** The local store, which records the members that have participated in the cluster. */
export interface MemberHistory {
  /** Whether the member has run in this cluster before. */
  hasParticipated(memberId: bigint): boolean
  comparableHash(revision: number, options: HashOptions): Promise<HashKVResponse>
}

type OwnReports = Pick<MemberStatuses & MemberActivities, 'own' | 'activity'>

interface AskedPeer {
  readonly id: bigint
  readonly peerUrls: readonly string[]
}

/**
 * Whether a peer has a record that this member has run before. `timed-out` means that it is
 * connected but did not respond in time. An unreachable peer is treated as having no record.
 */
type PeerResponse = 'remembers' | 'does-not-remember' | 'timed-out' | 'incompatible'

/** A peer response that prevents a member without data from starting. */
export interface BootstrapConflict {
  readonly peerId: bigint
  readonly response: Exclude<PeerResponse, 'does-not-remember'>
}

/**
 * Prevents a member that lost its data from starting as if it were new. A member without data asks
 * its peers whether it has run in the cluster before. If so, it has forgotten its votes and
 * acknowledged entries, and the cluster could lose data. The check fails early, before a directory
 * is created; {@link IdentityGate} covers the peers that are unreachable then. This class also sends
 * and serves the other requests that belong to no Raft group.
 */
export class BootstrapCheck implements PeerReceiver {
  readonly #options: BootstrapCheckOptions
  #history: MemberHistory | undefined
  #statuses: OwnReports | undefined

  /** Starts serving peer requests. */
  constructor(options: BootstrapCheckOptions) {
    this.#options = options
    options.transport.start(this)
  }

  /**
   * Called once the store is open. If the member started with data, peer requests wait until then.
   */
  serveFrom(history: MemberHistory, statuses?: OwnReports): void {
    this.#history = history
    this.#statuses = statuses
  }

  /**
   * Asks all `peers` whether this member has run before. Returns the first conflict, or undefined
   * if the member can start.
   * @throws the abort reason of `signal`
   */
  async findConflict(
    peers: readonly AskedPeer[],
    signal: CancelSignal | undefined,
  ): Promise<BootstrapConflict | undefined> {
    const { clock, timeoutMs = defaultTimeoutMs } = this.#options
    const conflicts: BootstrapConflict[] = []
    await withDeadline({ clock, timeoutMs, signal }, async (requests) => {
      const asked = peers.map(async (peer) => {
        const response = await this.#ask(peer, requests)
        if (response === 'does-not-remember') return
        conflicts.push({ peerId: peer.id, response })
        requests.abort(undefined)
      })
      await Promise.all(asked)
    })
    if (signal?.aborted) throw signal.reason
    return conflicts[0]
  }

  /** The hash of another member's data at a revision. */
  async hashOf(
    id: bigint,
    revision: number,
    bypassCache: boolean,
    signal: CancelSignal,
  ): Promise<HashKVResponse> {
    const request = ProcessRequest.create({ hashKv: { revision }, hashAnew: bypassCache })
    const { transport, identityGate } = this.#options
    if (!identityGate.isOpenTo(id)) await identityGate.openTo(id, signal)
    const response = await transport.sendRequest(id, ProcessRequest.encode(request), signal)
    return HashKVResponse.decode(response)
  }

  /** Without an introduction, only asks whether this member has run before. */
  async introduce(
    id: bigint,
    introduction: Introduction | undefined,
    signal: CancelSignal,
  ): Promise<TakenPartResponse> {
    const request = ProcessRequest.encode(ProcessRequest.create({ takenPart: { introduction } }))
    return TakenPartResponse.decode(await this.#options.transport.sendRequest(id, request, signal))
  }

  /** Fetches another member's status. */
  async statusOf(id: bigint, signal: CancelSignal): Promise<MemberStatus> {
    const request = ProcessRequest.create({ memberStatus: {} })
    const { transport } = this.#options
    const response = await transport.sendRequest(id, ProcessRequest.encode(request), signal)
    return MemberStatus.decode(response)
  }

  /** Fetches the activity of another member's clients. */
  async activityOf(
    id: bigint,
    clientActivity: GetClientActivityRequest,
    signal: CancelSignal,
  ): Promise<GetClientActivityResponse> {
    const request = ProcessRequest.encode(ProcessRequest.create({ clientActivity }))
    const { transport } = this.#options
    return GetClientActivityResponse.decode(await transport.sendRequest(id, request, signal))
  }

  /** Reads another member's wall clock. */
  async dateOf(id: bigint, signal: CancelSignal): Promise<number> {
    const request = ProcessRequest.create({ wallClock: {} })
    const { transport } = this.#options
    const response = await transport.sendRequest(id, ProcessRequest.encode(request), signal)
    return WallClockResponse.decode(response).timeMs
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#options.transport.close()
  }

  async handleRequest(from: bigint, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    const { takenPart, hashKv, hashAnew, memberStatus, wallClock, clientActivity } =
      ProcessRequest.decode(request)
    const { identityGate, hasData, clock } = this.#options
    if (wallClock !== undefined) {
      return WallClockResponse.encode({ timeMs: Math.floor(this.#options.dateMs()) })
    }
    if (hashKv !== undefined && this.#history !== undefined) {
      if (!identityGate.isOpenTo(from)) throw new MetastoreError('no-leader')
      return HashKVResponse.encode(
        await this.#history.comparableHash(hashKv.revision, { signal, bypassCache: hashAnew }),
      )
    }
    if (memberStatus !== undefined && this.#statuses !== undefined) {
      return MemberStatus.encode(this.#statuses.own())
    }
    if (clientActivity !== undefined) {
      // A member that is still starting has no clients.
      const report = this.#statuses?.activity.report(clientActivity)
      return GetClientActivityResponse.encode(report ?? GetClientActivityResponse.create())
    }
    if (takenPart === undefined) throw new MetastoreError('unimplemented')
    if (takenPart.introduction !== undefined) {
      const introduction = await identityGate.respond(from, takenPart.introduction)
      return TakenPartResponse.encode({ takenPart: introduction.youTookPart, introduction })
    }
    while (hasData && this.#history === undefined) {
      if (signal.aborted) throw signal.reason
      await pause(clock, retryIntervalMs, signal)
    }
    const remembers = identityGate.remembers(from) || this.#history?.hasParticipated(from) === true
    return TakenPartResponse.encode({ takenPart: remembers, introduction: undefined })
  }

  receive(): void {}

  connected(peer: bigint): void {
    this.#options.identityGate.connected(peer)
  }

  receiveSnapshot(): Promise<void> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  /** Tries each of the peer's URLs once, and keeps retrying while the peer may just be slow. */
  async #ask({ id, peerUrls }: AskedPeer, signal: CancelSignal): Promise<PeerResponse> {
    const { clock, isConnected, isLate = () => false } = this.#options
    for (let left = peerUrls.length; left > 0 && !signal.aborted; ) {
      try {
        const { takenPart } = await this.introduce(id, undefined, signal)
        return takenPart ? 'remembers' : 'does-not-remember'
      } catch {
        if (this.#options.isIncompatible?.(id)) return 'incompatible'
        if (!isLate(id)) left--
        if (left > 0) await pause(clock, retryIntervalMs, signal)
      }
    }
    return signal.aborted && isConnected(id) ? 'timed-out' : 'does-not-remember'
  }
}
