import { join } from 'node:path'
import type { MemberStatuses } from '../api/index.js'
import { type CancelSignal, CancelSource } from '../base/cancel-signal.js'
import { type Clock, pause } from '../base/clock.js'
import { MetastoreError } from '../base/errors.js'
import { clusterIdOf, foundingMemberId, toHexId } from '../base/ids.js'
import type { Logger } from '../base/logger.js'
import type { NodeStorage, PeerReceiver, Transport } from '../node/index.js'
import { incompatiblePeer } from '../peers/index.js'
import type { HashOptions } from '../store/index.js'
import { HashKVResponse, MemberStatus, ProcessRequest, TakenPartResponse } from '../wire/index.js'
import type { MemberConfiguration } from './configuration/index.js'
import {
  type ConfiguredIdentity,
  DataDirectory,
  type DataDirectoryOptions,
  directoryError,
  isSameMember,
  type MemberIdentity,
} from './data-directory.js'

/**
 * Finds out at the start of a member who it is, and whether it has run before: from its data directory, or, where there
 * is none yet, from its configuration.
 */
export class Bootstrap {
  /** Whether the member has data of an earlier run. */
  readonly hasData: boolean
  readonly identity: MemberIdentity
  readonly #configured: ConfiguredIdentity
  readonly #options: DataDirectoryOptions | undefined

  private constructor(
    configured: ConfiguredIdentity,
    options: DataDirectoryOptions | undefined,
    known: MemberIdentity | undefined,
    hasData: boolean,
  ) {
    this.hasData = hasData
    this.identity = known ?? configured.identity
    this.#configured = configured
    this.#options = options
  }

  /**
   * Reads, and changes nothing on the disk. `storage`: where the log is, if not in a data directory.
   * @throws MetastoreError `configuration-invalid`, `data-directory-unusable`
   */
  static async inspect(
    configuration: MemberConfiguration,
    storage?: NodeStorage,
  ): Promise<Bootstrap> {
    const { dataDirectory, walDirectory } = configuration
    const configured = configuredIdentity(configuration)
    const options =
      dataDirectory === undefined ? undefined : { dataDirectory, walDirectory, configured }
    const known = options === undefined ? undefined : await DataDirectory.inspect(options)
    const hasData =
      storage === undefined
        ? known !== undefined
        : await storage.fileSystem.exists(join(storage.directory, 'log'))
    return new Bootstrap(configured, options, known, hasData)
  }

  /**
   * The same for a member that joins a cluster without data, once it knows who it is there.
   */
  joining(identity: MemberIdentity): Bootstrap {
    const configured = { identity, source: undefined }
    const options = this.#options && { ...this.#options, configured }
    return new Bootstrap(configured, options, undefined, false)
  }

  /** Deletes the data that the member has. */
  async discardData(): Promise<void> {
    if (this.hasData && this.#options !== undefined) await DataDirectory.discard(this.#options)
  }

  /**
   * Whether the member has to ask its peers if it has run before. If it has, and its data is lost, it no longer knows
   * how it voted, and could vote twice in one term.
   */
  get mustAskPeers(): boolean {
    const { founders, memberId } = this.identity
    return !this.hasData && founders.some(({ id }) => id !== memberId)
  }

  /**
   * @throws MetastoreError `data-lost` when a peer says that this member has run before, `data-directory-unusable` when
   *   it may have
   */
  requireFirstStart(conflict: BootstrapConflict | undefined): void {
    if (conflict === undefined) return
    const member = `member ${toHexId(this.identity.memberId)}`
    const peer = `member ${toHexId(conflict.peerId)}`
    if (conflict.answer === 'incompatible') {
      throw this.#error('data-directory-unusable', `${peer}: ${incompatiblePeer}`)
    }
    if (conflict.answer !== 'remembers') {
      const problem = `timed out asking ${peer} whether ${member} has already been bootstrapped; try again`
      throw this.#error('data-directory-unusable', problem)
    }
    const problem =
      `${member} has already been bootstrapped, according to ${peer}; ` +
      'restarting it without its data could lose committed writes; ' +
      'start it with --replace and its name to rejoin as a new member'
    throw this.#error('data-lost', problem)
  }

  /**
   * Locks the data directory, and creates it if there is none. Answers undefined for a member that keeps nothing on
   * disk.
   * @throws MetastoreError `data-directory-unusable`
   */
  async openDirectory(logger: Logger): Promise<DataDirectory | undefined> {
    const directory =
      this.#options === undefined ? undefined : await DataDirectory.open(this.#options)
    if (directory !== undefined && !isSameMember(directory.identity, this.identity)) {
      await directory.close()
      throw directoryError(
        `${this.#options?.dataDirectory}: was just initialized by another member`,
      )
    }
    if (
      this.#configured.source !== undefined &&
      !isSameMember(this.identity, this.#configured.identity)
    ) {
      logger.warn(
        '--initial-cluster has no effect: the data directory already records the initial members',
      )
    }
    if (directory?.hasFragileLock) {
      logger.warn(
        'the data directory is protected only by a POSIX record lock; do not copy or reopen it from this process',
      )
    }
    return directory
  }

  #error(code: 'data-lost' | 'data-directory-unusable', problem: string): MetastoreError {
    const directory = this.#options?.dataDirectory
    const place = directory === undefined ? '' : `data directory ${directory}: `
    return new MetastoreError(code, `${place}${problem}`)
  }
}

/** Who a member is by its configuration. Its ids are those that etcd derives from the same flags. */
export function configuredIdentity(configuration: MemberConfiguration): ConfiguredIdentity {
  const { engine, name, initialCluster, initialClusterToken } = configuration
  const idOf = (peerUrls: readonly string[]) => foundingMemberId(peerUrls, initialClusterToken)
  const founders = initialCluster.map((member) => ({ id: idOf(member.peerUrls), ...member }))
  return {
    identity: {
      engine,
      name,
      memberId: idOf(configuration.initialAdvertisePeerUrls),
      clusterId: clusterIdOf(founders.map(({ id }) => id)),
      founders,
    },
    source:
      configuration.identityGiven && configuration.initialClusterState === 'new'
        ? '--initial-advertise-peer-urls and --initial-cluster-token specify'
        : undefined,
  }
}

const defaultTimeoutMs = 5000
/** Time between two checks whether the store is open, and before a peer's next URL is tried. */
const retryIntervalMs = 20

export interface BootstrapCheckOptions {
  /** Carries requests between members that belong to none of their Raft groups. {@link BootstrapCheck.close} closes it. */
  readonly transport: Transport
  readonly isConnected: (id: bigint) => boolean
  /** Whether the last attempt to connect ended without any answer. Default: never. */
  readonly isLate?: (id: bigint) => boolean
  /** Whether the peer runs a release that cannot be asked. Default: never. */
  readonly isIncompatible?: (id: bigint) => boolean
  /** Whether this member starts with data. If so, it answers its peers only when its store is open. */
  readonly hasData: boolean
  readonly clock: Clock
  /** How long connected peers may take to answer. Default: 5,000. */
  readonly timeoutMs?: number
}

/** The store of this member, which knows the members that have taken part in the cluster. */
export interface MemberHistory {
  /** Whether the member has run in this cluster before. */
  hasTakenPart(memberId: bigint): boolean
  comparableHash(revision: number, options: HashOptions): Promise<HashKVResponse>
}

/** A peer by its id, and the URLs at which it is reached. */
interface AskedPeer {
  readonly id: bigint
  readonly peerUrls: readonly string[]
}

/**
 * Whether a peer remembers that this member has run before. `timed-out`: the peer is connected, and has not answered in
 * time. A peer that cannot be reached counts as one that does not remember.
 */
type PeerAnswer = 'remembers' | 'does-not-remember' | 'timed-out' | 'incompatible'

/** The answer of a peer because of which a member without data must not start. */
export interface BootstrapConflict {
  readonly peerId: bigint
  readonly answer: Exclude<PeerAnswer, 'does-not-remember'>
}

/**
 * Keeps a member whose data is lost from starting as if it were new. A member without data asks its peers whether it
 * has run in the cluster before. If it has, it no longer knows its votes and the entries that it acknowledged, and the
 * cluster could lose data. The same object answers when peers ask.
 */
export class BootstrapCheck implements PeerReceiver {
  readonly #options: BootstrapCheckOptions
  #history: MemberHistory | undefined
  #statuses: Pick<MemberStatuses, 'own'> | undefined

  /** From here on peers can ask. */
  constructor(options: BootstrapCheckOptions) {
    this.#options = options
    options.transport.start(this)
  }

  /** Called when the store is open. Where the member started with data, peers wait for their answer until then. */
  answerFrom(history: MemberHistory, statuses?: Pick<MemberStatuses, 'own'>): void {
    this.#history = history
    this.#statuses = statuses
  }

  /**
   * Asks all `peers` whether this member has run before. Answers the first that remembers it, or has not answered in
   * time; undefined when the member may start.
   * @throws the reason of `signal` when that aborts
   */
  async findConflict(
    peers: readonly AskedPeer[],
    signal: CancelSignal | undefined,
  ): Promise<BootstrapConflict | undefined> {
    const { clock, timeoutMs = defaultTimeoutMs } = this.#options
    const requests = new CancelSource()
    const cancel = () => requests.abort(undefined)
    const timer = clock.schedule(timeoutMs, cancel)
    signal?.addEventListener('abort', cancel)
    if (signal?.aborted) cancel()
    const conflicts: BootstrapConflict[] = []
    const asked = peers.map(async (peer) => {
      const answer = await this.#ask(peer, requests)
      if (answer === 'does-not-remember') return
      conflicts.push({ peerId: peer.id, answer })
      cancel()
    })
    await Promise.all(asked)
    timer.cancel()
    signal?.removeEventListener('abort', cancel)
    if (signal?.aborted) throw signal.reason
    return conflicts[0]
  }

  /** The hash of another member's data at a revision. */
  async hashOf(
    id: bigint,
    revision: number,
    anew: boolean,
    signal: CancelSignal,
  ): Promise<HashKVResponse> {
    const request = ProcessRequest.create({ hashKv: { revision }, hashAnew: anew })
    const { transport } = this.#options
    const answer = await transport.sendRequest(id, ProcessRequest.encode(request), signal)
    return HashKVResponse.decode(answer)
  }

  /** How another member says that it is. */
  async statusOf(id: bigint, signal: CancelSignal): Promise<MemberStatus> {
    const request = ProcessRequest.create({ memberStatus: {} })
    const { transport } = this.#options
    const answer = await transport.sendRequest(id, ProcessRequest.encode(request), signal)
    return MemberStatus.decode(answer)
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#options.transport.close()
  }

  async handleRequest(from: bigint, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    const { takenPart, hashKv, hashAnew: anew, memberStatus } = ProcessRequest.decode(request)
    if (hashKv !== undefined && this.#history !== undefined) {
      return HashKVResponse.encode(
        await this.#history.comparableHash(hashKv.revision, { signal, anew }),
      )
    }
    if (memberStatus !== undefined && this.#statuses !== undefined) {
      return MemberStatus.encode(this.#statuses.own())
    }
    if (takenPart === undefined) throw new MetastoreError('unimplemented')
    const { hasData, clock } = this.#options
    while (hasData && this.#history === undefined) {
      if (signal.aborted) throw signal.reason
      await pause(clock, retryIntervalMs, signal)
    }
    return TakenPartResponse.encode({ takenPart: this.#history?.hasTakenPart(from) ?? false })
  }

  receive(): void {}

  connected(): void {}

  receiveSnapshot(): Promise<void> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  /** Tries each URL of the peer once, and again for as long as the peer may only be slow. */
  async #ask({ id, peerUrls }: AskedPeer, signal: CancelSignal): Promise<PeerAnswer> {
    const { transport, clock, isConnected, isLate = () => false } = this.#options
    const request = ProcessRequest.encode(ProcessRequest.create({ takenPart: {} }))
    for (let left = peerUrls.length; left > 0 && !signal.aborted; ) {
      try {
        const response = await transport.sendRequest(id, request, signal)
        return TakenPartResponse.decode(response).takenPart ? 'remembers' : 'does-not-remember'
      } catch {
        if (this.#options.isIncompatible?.(id)) return 'incompatible'
        if (!isLate(id)) left--
        if (left > 0) await pause(clock, retryIntervalMs, signal)
      }
    }
    return signal.aborted && isConnected(id) ? 'timed-out' : 'does-not-remember'
  }
}
