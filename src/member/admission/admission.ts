import { abortable, type CancelSignal, CancelSource } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import { type Logger, RateLimitedLogger } from '../../base/logging/logger.js'
import { type Clock, type Timer, withDeadline } from '../../base/time/clock.js'
import { type PeerMessage, restoredPosition } from '../../consensus/driver/index.js'
import { Introduction, type TakenPartResponse } from '../../wire/index.js'
import type { Gate } from './gated-transport.js'
import {
  admit,
  asUpgraded,
  type Candidate,
  directoryOf,
  type Identities,
  isAdmitted,
  isOutvoted,
  learnFrom,
  relationTo,
  supports,
} from './identities.js'

/** Far more members than a cluster has in its lifetime. */
const maxDirectories = 10_000

export interface AdmissionOptions extends Candidate {
  readonly identities: Identities
  /** Whether {@link identities} came from the disk. */
  readonly isStored: boolean
  readonly hasData: boolean
  readonly clock: Clock
  readonly logger: Logger
  /** Between introductions to a peer with which no messages may be exchanged yet. */
  readonly retryIntervalMs: number
  readonly timeoutMs: number
  readonly memberIds: () => readonly bigint[]
  readonly isConnected: (peer: bigint) => boolean
  readonly ask: (
    peer: bigint,
    own: Introduction,
    signal: CancelSignal,
  ) => Promise<TakenPartResponse>
  /** Called when a peer knew this member with another directory, and this one is empty. */
  readonly onReplaced: (peer: bigint) => void
  /** Called when too many peers belong to another bootstrap for this member to go on. */
  readonly onOutvoted: (peers: readonly bigint[]) => void
}

/** The member's open data. */
export interface AdmissionData {
  readonly save: (identities: Identities) => Promise<void>
  readonly status: () => { readonly term: number; readonly applied: number }
  readonly voters: () => Promise<readonly bigint[]>
  /** Whether the log shows that the member has run in this cluster. */
  readonly hasParticipated: (memberId: bigint) => boolean
  readonly wasRemoved: (memberId: bigint) => boolean
}

/** Introduces this member to its peers, and opens the gate to those of the same bootstrap. */
export class Admission implements Gate {
  readonly #options: AdmissionOptions
  readonly #warnings: RateLimitedLogger
  readonly #closing = new CancelSource()
  /** The directory of each peer that messages may be exchanged with. */
  readonly #trusted = new Map<bigint, bigint>()
  readonly #foreign = new Set<bigint>()
  readonly #supporters = new Map<bigint, Introduction>()
  /** The peers that have been in contact, which a lagging member may not know as members. */
  readonly #met = new Set<bigint>()
  readonly #asking = new Map<bigint, Promise<void>>()
  readonly #listeners = new Set<(peer: bigint) => void>()
  #own: Identities
  #isStored: boolean
  #data: AdmissionData | undefined
  #saving: Promise<unknown> = Promise.resolve()
  #retry: Timer | undefined
  #isReplaced = false

  constructor(options: AdmissionOptions) {
    this.#options = options
    this.#warnings = new RateLimitedLogger(options.logger, options.clock)
    this.#own = options.identities
    this.#isStored = options.isStored
  }

  get directoryId(): bigint {
    return this.#own.directoryId
  }

  /**
   * Returns the directories of this bootstrap, including those of former members. Stores them first,
   * so that a member without peers also keeps its ID across restarts.
   * @throws MetastoreError `no-leader` if they cannot be stored
   */
  async storedDirectories(): Promise<Identities['admitted']> {
    await this.#update((own) => own)
    return this.#own.admitted
  }

  /** Whether the directory is known to have never held anything. */
  get isEmpty(): boolean {
    const { hasData, isStored } = this.#options
    if (hasData && !isStored && this.#data === undefined) return false
    return !isAdmitted(this.#own) && this.#own.restoredRevision === 0
  }

  /** Whether the directory is this one, or was admitted to the same bootstrap. */
  isOfCluster(directoryId: bigint): boolean {
    const { admitted, directoryId: own } = this.#own
    return directoryId === own || [...admitted.values()].includes(directoryId)
  }

  /** Whether any directory of the member is on record. */
  remembers(memberId: bigint): boolean {
    return directoryOf(this.#own, memberId) !== undefined
  }

  /** Starts the introductions. Nothing is stored until there is a peer. */
  start(data: AdmissionData): void {
    const { hasData, memberId } = this.#options
    const before = this.#own
    // Only messages raise the term, so an earlier release must have let them through.
    const firstTerm = before.restoredRevision === 0 ? 0 : restoredPosition.term
    const hasRun = hasData && data.status().term > firstTerm
    const own = hasRun && !isAdmitted(before) ? asUpgraded(before, memberId) : before
    this.#own = admit(own, this.#options, new Map())
    if (this.#own !== before) this.#isStored = false
    this.#data = data
    this.#introduceToAll()
    this.#retryLater()
  }

  connected(peer: bigint): void {
    this.#met.add(peer)
    void this.#introduceTo(peer)
  }

  /** Whether to deliver what `from` has sent from the given directory to a Raft group. */
  accepts(from: bigint, directoryId: bigint): boolean {
    if (this.#trusted.get(from) === directoryId) return true
    const predatesIdentities = directoryId === 0n && isAdmitted(this.#own)
    if (predatesIdentities) this.#open(from, 0n)
    else this.#trusted.delete(from)
    this.#met.add(from)
    return predatesIdentities
  }

  /** @throws MetastoreError `no-leader` until {@link start} */
  async respond(from: bigint, peer: Introduction): Promise<Introduction> {
    this.#met.add(from)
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
    return this.#trusted.has(message.to) && !(isEmptyCandidate && this.#own.restoredRevision > 0)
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
    this.#retry?.cancel()
    await this.#saving
  }

  #introduceToAll(): void {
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
    if (this.#data === undefined) return Promise.resolve()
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

  /** Repeats the introduction for as long as the responses change it. */
  async #exchange(id: bigint): Promise<void> {
    await this.#update((own) => own)
    for (let told: Identities | undefined; told !== this.#own; ) {
      told = this.#own
      const own = await this.#introductionFor(id)
      const { introduction, takenPart } = await this.#ask(id, own)
      const peer = introduction ?? Introduction.create({ youTookPart: takenPart })
      // The peer may already be sending messages.
      this.#conclude(id, own, peer)
      await this.#hear(id, peer)
    }
  }

  #ask(peer: bigint, own: Introduction): Promise<TakenPartResponse> {
    const { clock, timeoutMs, ask } = this.#options
    const timeoutError = () => new MetastoreError('no-leader')
    return withDeadline({ clock, timeoutMs, signal: this.#closing, timeoutError }, (signal) =>
      ask(peer, own, signal),
    )
  }

  async #introductionFor(peer: bigint): Promise<Introduction> {
    const data = this.#openData()
    const voters = (await data.voters()).map((memberId) => ({ memberId }))
    const own = this.#own
    return {
      directoryId: own.directoryId,
      admitted: [...own.admitted].map(([memberId, directoryId]) => ({ memberId, directoryId })),
      restoredRevision: own.restoredRevision,
      upgraded: own.upgraded,
      yourDirectoryId: directoryOf(own, peer) ?? 0n,
      youTookPart: data.hasParticipated(peer),
      voters,
      appliedIndex: data.status().applied,
    }
  }

  /** Opens the gate if each side has seen that the other is admitted. */
  #conclude(id: bigint, told: Introduction, peer: Introduction): void {
    // An introduction can be older than the one that opened the gate.
    if (this.#trusted.get(id) === peer.directoryId) return
    this.#trusted.delete(id)
    const isSame = relationTo(this.#own, peer) === 'same'
    if (isSame && told.admitted.length > 0) this.#open(id, peer.directoryId)
  }

  #open(id: bigint, directoryId: bigint): void {
    this.#trusted.set(id, directoryId)
    if (this.#closing.aborted) return
    for (const listener of this.#listeners) listener(id)
  }

  async #hear(id: bigint, peer: Introduction): Promise<void> {
    const data = this.#openData()
    if (peer.admitted.length > maxDirectories) throw new MetastoreError('request-too-large')
    const before = this.#own
    const relation = relationTo(before, peer)
    if (relation === 'pending' && supports(before, peer)) this.#supporters.set(id, peer)
    else this.#supporters.delete(id)
    if (relation === 'replaced') {
      this.#isReplaced = true
      this.#options.onReplaced(id)
    }
    if (relation === 'foreign') await this.#foundForeign(id)
    else this.#foreign.delete(id)
    await this.#update((own) => {
      const learned = learnFrom(own, id, peer, data.hasParticipated(id))
      return this.#isReplaced ? learned : admit(learned, this.#options, this.#supporters)
    })
    // Peers wait to hear that this member is admitted, and keep what it knows of the others.
    if (this.#own.admitted.size > before.admitted.size) this.#introduceToAll()
  }

  async #foundForeign(id: bigint): Promise<void> {
    this.#foreign.add(id)
    this.#warnings.warn('ignoring a peer whose data comes from another bootstrap', {
      peerId: toHexId(id),
    })
    const data = this.#openData()
    const voters = await data.voters()
    // A removed member has no say, as after --force-new-cluster.
    const foreign = [...this.#foreign].filter((peer) => !data.wasRemoved(peer))
    if (isOutvoted(voters, new Set(foreign))) this.#options.onOutvoted(foreign)
  }

  /**
   * A change takes effect once it is durable. If it cannot be stored, as on a full disk, the member
   * carries on with what is, and the next introduction repeats it.
   */
  #update(change: (own: Identities) => Identities): Promise<void> {
    const updated = this.#saving.then(async () => {
      const data = this.#openData()
      const next = change(this.#own)
      if (next === this.#own && this.#isStored) return
      try {
        await data.save(next)
        this.#own = next
        this.#isStored = true
      } catch (error) {
        this.#warnings.warn('failed to record the data directories of the members', { error })
        if (!this.#isStored) throw new MetastoreError('no-leader')
      }
    })
    this.#saving = updated.catch(() => {})
    return updated
  }

  #retryLater(): void {
    const { clock, retryIntervalMs } = this.#options
    this.#retry = clock.schedule(retryIntervalMs, () => {
      this.#retryLater()
      this.#warnIfWaiting()
      for (const peer of this.#connectedPeers()) {
        if (!this.isOpenTo(peer)) void this.#introduceTo(peer)
      }
    })
  }

  #warnIfWaiting(): void {
    const running = [...this.#supporters].filter(([, { admitted }]) => admitted.length > 0)
    if (isAdmitted(this.#own) || running.length === 0) return
    this.#warnings.warn(
      'waiting for a majority of the other voters to confirm that this member has not run before',
      { confirmedBy: running.map(([id]) => toHexId(id)) },
    )
  }

  #openData(): AdmissionData {
    if (this.#data === undefined || this.#closing.aborted) throw new MetastoreError('no-leader')
    return this.#data
  }
}
