import { abortable, type CancelSignal, CancelSource } from '../../base/async/cancel-signal.js'
import { Job } from '../../base/async/jobs.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import { type Clock, withDeadline } from '../../base/time/clock.js'
import type { PeerMessage } from '../../consensus/driver/index.js'
import { isSupportedPeer, peerTooOld } from '../../consensus/peers/index.js'
import { hintFor } from '../../domain/problems/kinds.js'
import { Introduction, type TakenPartResponse } from '../../wire/index.js'
import { Exclusions } from './exclusions.js'
import type { Gate } from './gated-transport.js'
import {
  admit,
  type Candidate,
  directoryOf,
  hasQuorumWithout,
  type Identities,
  isAdmitted,
  isRunning,
  isSecondCluster,
  learnFrom,
  relationTo,
  supports,
} from './identities.js'
import { type IdentityStore, OwnDirectory, type OwnDirectoryOptions } from './own-directory.js'

/** Far more members than a cluster has in its lifetime. */
const maxDirectories = 10_000

/** What a member that is not admitted waits for, and the ways out. */
export const awaitedConfirmation =
  'waiting for a majority of the other voters to confirm that this member has not run before'

/** How far a member's data goes. Each field is absent or 0 if it is unknown. */
export type DataExtent = Pick<Introduction, 'revision' | 'lastWriteMs'>

export interface IdentityGateOptions extends Candidate, OwnDirectoryOptions {
  readonly clock: Clock
  readonly logger: Logger
  /** Between introductions to a peer with which no messages may be exchanged yet. */
  readonly retryIntervalMs: number
  readonly timeoutMs: number
  readonly memberIds: () => readonly bigint[]
  readonly isConnected: (peer: bigint) => boolean
  /** The metastore version of the peer's running process, or undefined if it reports none. */
  readonly versionOf: (peer: bigint, signal: CancelSignal) => Promise<string | undefined>
  readonly ask: (
    peer: bigint,
    own: Introduction,
    signal: CancelSignal,
  ) => Promise<TakenPartResponse>
  /** Called when a peer knew this member with another directory, and this one is empty. */
  readonly onReplaced: (peer: bigint) => void
  /** Called when a peer has shut this member out, because it has writes that the leader lacks. */
  readonly onWritesLost: (peer: bigint) => void
  /** Called when too many peers belong to another bootstrap for this member to go on. */
  readonly onSecondCluster: (
    own: DataExtent,
    peers: ReadonlyMap<bigint, DataExtent>,
    hasQuorum: boolean,
  ) => void
}

/** Introduces this member to its peers, and opens the gate to those of the same bootstrap. */
export class IdentityGate implements Gate {
  readonly directory: OwnDirectory
  readonly #exclusions = new Exclusions()
  readonly #options: IdentityGateOptions
  readonly #warnings: RateLimitedLogger
  readonly #closing = new CancelSource()
  /** The directory of each peer that messages may be exchanged with. */
  readonly #trusted = new Map<bigint, bigint>()
  readonly #foreign = new Map<bigint, DataExtent>()
  /** The latest introduction of each peer for as long as either side is not admitted. */
  readonly #pending = new Map<bigint, Introduction>()
  /** The peers that have been in contact, which a lagging member may not know as members. */
  readonly #met = new Set<bigint>()
  readonly #asking = new Map<bigint, Promise<void>>()
  readonly #listeners = new Set<(peer: bigint) => void>()
  #store: IdentityStore | undefined
  #retry: Job | undefined
  #isReplaced = false

  constructor(options: IdentityGateOptions) {
    this.#options = options
    this.#warnings = new RateLimitedLogger(options.logger, options.clock)
    this.directory = new OwnDirectory(options, this.#warnings)
  }

  get isEmpty(): boolean {
    return this.directory.isEmpty
  }

  /** The members that have reached a running one, and are not admitted yet. */
  get waiting(): bigint[] {
    const { memberId, isConnected } = this.#options
    const peers = [...this.#pending].filter(([id]) => isConnected(id) && !this.isOpenTo(id))
    const own = this.directory.standing
    if (!isAdmitted(own)) return peers.some(([, peer]) => isRunning(peer)) ? [memberId] : []
    return peers.flatMap(([id, peer]) => (own.registered.get(id) === peer.directoryId ? id : []))
  }

  /** Whether any directory of the member is on record. */
  remembers(memberId: bigint): boolean {
    return directoryOf(this.directory.standing, memberId) !== undefined
  }

  /** Starts the introductions. Nothing is stored until there is a peer. */
  async start(
    store: IdentityStore,
    save: (identities: Identities) => Promise<void>,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { directory } = this
    await directory.open(store, save, signal)
    if (directory.isAdmitted && this.#options.isFirstStart) {
      this.#options.logger.warn(
        'this member has run before; remove --confirm-first-start, which would be unsafe after a lost volume',
      )
    }
    // A forced start has removed the other initial members, so they will never admit this one.
    const initialIds = store.status.isForcedStart
      ? [this.#options.memberId]
      : this.#options.initialIds
    const alone = directory.isAdmitted
      ? undefined
      : admit(directory.standing, { ...this.#options, initialIds }, new Map())
    if (alone !== undefined) directory.assume(alone)
    this.#store = store
    this.introduceToAll()
    this.#retry = new Job('introducing this member to its peers', {
      clock: this.#options.clock,
      pauseMs: () => this.#options.retryIntervalMs,
      run: () => this.#introduceAgain(),
    })
  }

  connected(peer: bigint): void {
    this.#met.add(peer)
    void this.#introduceTo(peer)
  }

  /** Whether to deliver what `from` has sent from the given directory to a Raft group. */
  accepts(from: bigint, directoryId: bigint): boolean {
    if (this.#trusted.get(from) === directoryId) return true
    this.#trusted.delete(from)
    this.#met.add(from)
    return false
  }

  /** Changes the exclusions, and closes the gate to the peers that they name. */
  exclude(change: (exclusions: Exclusions) => void): void {
    change(this.#exclusions)
    for (const peer of this.#trusted.keys())
      if (this.#exclusions.excludes(peer)) this.#trusted.delete(peer)
  }

  /** @throws MetastoreError `no-leader` until {@link start}; `member-mismatch` if the peer is too old */
  async respond(from: bigint, peer: Introduction): Promise<Introduction> {
    this.#met.add(from)
    await this.#requireSupported(from)
    await this.#hear(from, peer)
    const own = await this.#introductionFor(from)
    this.#conclude(from, own, peer)
    return own
  }

  isOpenTo(peer: bigint): boolean {
    return this.#trusted.has(peer)
  }

  mayCarry(message: PeerMessage): boolean {
    // A leader with an empty log would reuse the position of the restored data.
    const isEmptyCandidate = message.type === 'pre-vote-request' && message.lastIndex === 0
    if (isEmptyCandidate && this.directory.isRestored) return false
    return this.#trusted.has(message.to)
  }

  async openTo(peer: bigint, signal: CancelSignal): Promise<void> {
    await abortable(this.#introduceTo(peer), signal)
    if (!this.isOpenTo(peer)) throw new MetastoreError('no-leader')
  }

  onOpened(listener: (peer: bigint) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Resolves when nothing is being stored. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort(new MetastoreError('server-stopped'))
    void this.#retry?.close()
    await this.directory.close()
  }

  introduceToAll(): void {
    for (const peer of this.#connectedPeers()) void this.#introduceTo(peer)
  }

  #connectedPeers(): bigint[] {
    const { memberId, memberIds, isConnected } = this.#options
    return [...new Set([...memberIds(), ...this.#met])].filter(
      (id) => id !== memberId && isConnected(id),
    )
  }

  /** Never rejects. */
  #introduceTo(peer: bigint): Promise<void> {
    if (this.#store === undefined) return Promise.resolve()
    const asking =
      this.#asking.get(peer) ??
      this.#exchange(peer)
        .catch((error: unknown) => {
          this.#options.logger.debug('failed to exchange introductions with a peer', {
            peerId: toHexId(peer),
            error,
          })
        })
        .finally(() => this.#asking.delete(peer))
    this.#asking.set(peer, asking)
    return asking
  }

  /** Repeats the introduction if it has become outdated meanwhile. */
  async #exchange(id: bigint): Promise<void> {
    await this.#requireSupported(id)
    await this.directory.update(() => undefined)
    for (let told = -1; told !== this.directory.changeCount;) {
      told = this.directory.changeCount
      const own = await this.#introductionFor(id)
      const { introduction: peer } = await this.#inTime((signal) =>
        this.#options.ask(id, own, signal),
      )
      if (peer === undefined) throw new MetastoreError('malformed-message')
      // The peer may already be sending messages.
      this.#conclude(id, own, peer)
      await this.#hear(id, peer)
    }
  }

  /** Precedes each introduction, so that an old peer never opens its own gate either. */
  async #requireSupported(id: bigint): Promise<void> {
    const peerVersion = await this.#inTime((signal) => this.#options.versionOf(id, signal))
    if (isSupportedPeer(peerVersion)) return
    this.#trusted.delete(id)
    this.#pending.delete(id)
    this.#warnings.warn(`rejected a peer: ${peerTooOld}`, { peerId: toHexId(id), peerVersion })
    throw new MetastoreError('member-mismatch', peerTooOld)
  }

  #inTime<T>(request: (signal: CancelSignal) => Promise<T>): Promise<T> {
    const { clock, timeoutMs } = this.#options
    const timeoutError = () => new MetastoreError('no-leader')
    return withDeadline({ clock, timeoutMs, signal: this.#closing, timeoutError }, request)
  }

  async #introductionFor(peer: bigint): Promise<Introduction> {
    const store = this.#openStore()
    const voters = (await voterIdsOf(store)).map((memberId) => ({ memberId }))
    const own = this.directory.standing
    const { revision, lastWriteMs } = store.status.recorded
    return Introduction.create({
      ...own,
      admitted: [...own.admitted].map(([memberId, directoryId]) => ({ memberId, directoryId })),
      yourDirectoryId: directoryOf(own, peer) ?? 0n,
      youTookPart: store.status.hasParticipated(peer),
      voters,
      appliedIndex: store.getRaftStatus().applied,
      revision,
      lastWriteMs,
      expectsData: !this.#options.mayCreate(),
      ...this.#exclusions.verdictFor(peer),
    })
  }

  /** Opens the gate if each side has seen that the other is admitted. */
  #conclude(id: bigint, told: Introduction, peer: Introduction): void {
    // An introduction can be older than the one that opened the gate.
    if (this.#trusted.get(id) === peer.directoryId) return
    this.#trusted.delete(id)
    const isSame = relationTo(this.directory.standing, peer) === 'same'
    if (isSame) this.#exclusions.hear(id, peer)
    if (isSame && isRunning(told)) this.#open(id, peer.directoryId)
  }

  #open(id: bigint, directoryId: bigint): void {
    if (this.#exclusions.excludes(id)) return
    this.#trusted.set(id, directoryId)
    if (this.#closing.aborted) return
    for (const listener of this.#listeners) listener(id)
  }

  async #hear(id: bigint, peer: Introduction): Promise<void> {
    const store = this.#openStore()
    if (peer.admitted.length > maxDirectories) throw new MetastoreError('request-too-large')
    const relation = relationTo(this.directory.standing, peer)
    if (relation === 'pending') this.#pending.set(id, peer)
    else this.#pending.delete(id)
    if (relation === 'replaced') {
      this.#isReplaced = true
      this.#options.onReplaced(id)
    }
    if (relation === 'same' && this.#exclusions.isOverruledBy(id, peer))
      this.#options.onWritesLost(id)
    if (relation === 'foreign') await this.#foundForeign(id, peer)
    else this.#foreign.delete(id)
    const wasAdmitted = this.directory.isAdmitted
    await this.directory.update((own) => {
      const learned = learnFrom(own, id, peer, store.status.hasParticipated(id))
      if (isAdmitted(own) || this.#isReplaced) return learned
      const supporters = new Map([...this.#pending].filter(([, each]) => supports(own, each)))
      const admittance = admit(own, this.#options, supporters)
      return admittance ? { ...learned, ...admittance } : learned
    })
    // Peers wait to hear that this member is admitted.
    if (!wasAdmitted && this.directory.isAdmitted) this.introduceToAll()
  }

  async #foundForeign(id: bigint, peer: DataExtent): Promise<void> {
    this.#foreign.set(id, peer)
    this.#warnings.warn('ignoring a peer whose data comes from another bootstrap', {
      peerId: toHexId(id),
    })
    const store = this.#openStore()
    const voters = await voterIdsOf(store)
    // A removed member has no say, as after --force-new-cluster.
    const foreign = new Map([...this.#foreign].filter(([each]) => !store.status.wasRemoved(each)))
    const ids = new Set(foreign.keys())
    if (!isSecondCluster(voters, ids)) return
    this.#options.onSecondCluster(store.status.recorded, foreign, hasQuorumWithout(voters, ids))
  }

  #introduceAgain(): void {
    // The store may have closed or failed, and only an admitted member would read it.
    if (!this.directory.isAdmitted && this.waiting.length > 0)
      this.#warnings.warn(awaitedConfirmation, { hint: hintFor('member-unconfirmed') })
    for (const peer of this.#connectedPeers()) {
      if (!this.isOpenTo(peer)) void this.#introduceTo(peer)
    }
  }

  #openStore(): IdentityStore {
    if (this.#store === undefined || this.#closing.aborted) throw new MetastoreError('no-leader')
    return this.#store
  }
}

async function voterIdsOf(store: IdentityStore): Promise<bigint[]> {
  return (await store.members()).flatMap(({ id, isLearner }) => (isLearner ? [] : [id]))
}
