import { Mutex } from '../../base/async/mutex.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import { restoredPosition } from '../../consensus/driver/index.js'
import type { BootstrapRecord, ReplicatedStore } from '../../store/index.js'
import { type Identities, isAdmitted, type Standing, upgradedBit } from './identities.js'

export type IdentityStore = Pick<ReplicatedStore, 'status' | 'getRaftStatus' | 'hash' | 'members'>

export interface OwnDirectoryOptions {
  readonly memberId: bigint
  /** The cluster's initial members. */
  readonly initialIds: readonly bigint[]
  readonly identities: Identities
  /** Whether {@link identities} came from the disk. */
  readonly isStored: boolean
  readonly hasData: boolean
}

type Change = Partial<Omit<Standing, 'bootstrapId'>>

/** What a member knows of its own data directory and those of its cluster, from its file and its log. */
export class OwnDirectory {
  /** Increases whenever {@link update} has stored a change. */
  changeCount = 0
  readonly #options: OwnDirectoryOptions
  readonly #warnings: Pick<Logger, 'warn'>
  #own: Omit<Standing, 'bootstrapId'>
  #isStored: boolean
  #store: IdentityStore | undefined
  #save: ((identities: Identities) => Promise<void>) | undefined
  readonly #saving = new Mutex()

  constructor(options: OwnDirectoryOptions, warnings: Pick<Logger, 'warn'>) {
    this.#options = options
    this.#warnings = warnings
    this.#own = { ...options.identities, restoredHash: 0 }
    this.#isStored = options.isStored
  }

  get directoryId(): bigint {
    return this.#own.directoryId
  }

  get isOpen(): boolean {
    return this.#store !== undefined
  }

  get isAdmitted(): boolean {
    return isAdmitted(this.#own)
  }

  get isRestored(): boolean {
    return this.#own.restoredRevision > 0
  }

  /** Undefined until this member has applied the record. */
  get bootstrap(): BootstrapRecord | undefined {
    return this.#store?.status.recorded.bootstrap
  }

  get standing(): Standing {
    const own = this.#own
    if (this.#store === undefined || !isAdmitted(own)) return { ...own, bootstrapId: 0n }
    const { bootstrap, directories } = this.#store.status.recorded
    const first = bootstrap ? [[bootstrap.memberId, bootstrap.directoryId] as const] : []
    const admitted = new Map([...first, ...own.admitted, ...directories])
    return {
      ...own,
      admitted: admitted.set(this.#options.memberId, own.directoryId),
      bootstrapId: bootstrap?.directoryId ?? 0n,
      restoredHash: bootstrap?.restoredHash || own.restoredHash,
    }
  }

  /** Whether the directory is known to have never held anything. */
  get isEmpty(): boolean {
    const { hasData, isStored } = this.#options
    if (hasData && !isStored && this.#store === undefined) return false
    return !isAdmitted(this.#own) && !this.isRestored
  }

  /**
   * The directories that a backup of this cluster can be named after, each with its member. The first
   * is the bootstrap's, which every member knows. An existing timeline may be named after any of the others.
   * @throws MetastoreError `no-leader` until this member has applied the bootstrap record
   */
  backupOwners(): readonly (readonly [memberId: bigint, directoryId: bigint])[] {
    const { bootstrap, standing } = this
    if (bootstrap === undefined) throw new MetastoreError('no-leader')
    return [[bootstrap.memberId, bootstrap.directoryId], ...standing.admitted]
  }

  /** Whether the directory is the bootstrap's, or that of a current member. */
  isOfCluster(directoryId: bigint): boolean {
    const { bootstrapId, admitted } = this.standing
    return [this.directoryId, bootstrapId, ...admitted.values()].includes(directoryId)
  }

  /** Classifies data that the file does not describe. Nothing is stored until {@link update}. */
  async open(
    store: IdentityStore,
    save: (identities: Identities) => Promise<void>,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const change = this.#options.hasData ? await this.#describe(store, signal) : undefined
    if (change !== undefined) this.assume(change)
    this.#store = store
    this.#save = save
  }

  /** Makes a change that no peer has been told of, so it can be stored later. */
  assume(change: Change): void {
    this.#own = { ...this.#own, ...change }
    this.#isStored = false
  }

  /**
   * A change takes effect once it is durable. If it cannot be stored, as on a full disk, the member
   * carries on with what is, and the next introduction repeats it.
   * @throws MetastoreError `no-leader` if nothing is stored, or after {@link close}
   */
  update(plan: (own: Standing) => Change | undefined): Promise<void> {
    return this.#saving.run(async () => {
      const save = this.#save
      if (save === undefined) throw new MetastoreError('no-leader')
      const change = plan(this.standing)
      if (change === undefined && this.#isStored) return
      const next = { ...this.#own, ...change }
      try {
        await save(next)
        this.#own = next
        this.#isStored = true
        this.changeCount++
      } catch (error) {
        this.#warnings.warn('failed to record the data directories of the members', { error })
        if (!this.#isStored) throw new MetastoreError('no-leader')
      }
    })
  }

  /** Resolves when nothing is being stored. Idempotent. */
  async close(): Promise<void> {
    this.#save = undefined
    await this.#saving.idle
  }

  async #describe(
    store: IdentityStore,
    signal: AbortSignal | undefined,
  ): Promise<Change | undefined> {
    const { memberId, initialIds } = this.#options
    const own = this.#own
    const { term, applied } = store.getRaftStatus()
    const { revision, directories } = store.status.recorded
    // Hashing here, and not during the restore, covers the restore commands of every release.
    const isUntouched = this.isRestored || (!isAdmitted(own) && term === restoredPosition.term)
    if (isUntouched && applied === restoredPosition.index) {
      // Only initial members are restored. One that is added later gets its data through Raft.
      const hasPeers = initialIds.some((id) => id !== memberId)
      const restoredHash = hasPeers ? (await store.hash(signal && { signal })).hash : 0
      return { restoredRevision: revision, restoredHash }
    }
    // Only messages raise the term, so the member has run alone, or without recording its peers.
    if (isAdmitted(own) || term === 0) return undefined
    const recorded = directories.get(memberId)
    const directoryId = recorded ?? own.directoryId | upgradedBit
    const admitted = new Map([[memberId, directoryId]])
    return { directoryId, admitted, upgraded: recorded === undefined }
  }
}
