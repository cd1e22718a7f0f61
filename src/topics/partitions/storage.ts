import { basename, dirname, join } from 'node:path'
import type { Job } from '../../base/async/jobs.js'
import { Semaphore } from '../../base/async/semaphore.js'
import type { FileSystem } from '../../base/disk/file-system.js'
import type { CopyOrigin } from '../../base/disk/set-aside.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { Logger } from '../../base/logging/logger.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import {
  configurationOf,
  type Entry,
  type HardState,
  initialHardState,
  type MemberId,
  type SnapshotMetadata,
} from '../../consensus/raft/index.js'
import { creationFailed, makeDurableDirectory } from '../../consensus/wal/disk-io.js'
import type {
  GroupWrite,
  OpenedSharedLog,
  SharedLog,
  SharedLogOptions,
} from '../../consensus/wal/shared-log.js'
import type { ReplicaDamage } from './damage.js'
import { GroupLog, longer } from './group-log.js'
import { LogEraser } from './log-eraser.js'
import { RecordFiles } from './records/record-files.js'
import { MemoryRecordStore, type RecordBatch } from './records/record-store.js'
import { Records } from './records/records.js'
import { AsideLogs } from './recovery/aside-logs.js'
import { findMissingRecords, scrubLog, scrubRecords } from './recovery/checks.js'
import { Inventory } from './recovery/inventory.js'
import { KeptCopies } from './recovery/kept-copies.js'
import { openLog } from './recovery/open-log.js'
import { ReplicaCopy } from './recovery/replica-copy.js'
import {
  type Remains,
  readableBatches,
  remainsOf,
  type SalvageExtras,
  salvageRecords,
} from './recovery/salvage.js'
import { type Pace, startScrub } from './recovery/scrub.js'
import {
  hasRemains,
  namesIn,
  readRemains,
  setRecordsAside,
  setReplicaAside,
} from './recovery/set-aside.js'

/** Marks quarantined groups. Their data stays in place, because part of it is in the shared log. */
const quarantineFolder = 'unknown'
/** The inventory records the log's extent this long after a write. */
const extentDelayMs = 100
/** A lost inventory counts as complete again this long after the first replica is opened. */
const completionMs = 60_000

export interface PartitionStorageOptions {
  readonly fileSystem: FileSystem
  /**
   * Holds the shared log in `log` and each group's records in `records/<id>`. The inventory is
   * `<directory>.inventory`.
   */
  readonly directory: string
  /** Log segment size. Defaults to 64 MiB. */
  readonly segmentBytes?: number | undefined
  /** Log size above which space is reclaimed. Defaults to 128 MiB. */
  readonly maxSealedBytes?: number | undefined
  /** Record file size. Defaults to 64 MiB. */
  readonly recordFileBytes?: number | undefined
  /** The member is known to have had no replicas, so a missing inventory is no sign of loss. */
  readonly isNew?: boolean | undefined
  readonly logger?: Logger | undefined
}

/**
 * Why a replica is removed, which decides what is kept of it.
 * - `deleted`: its topic was deleted. Nothing is kept.
 * - `moved`: other brokers have taken its records. Data that was set aside is kept.
 * - `unexplained`: the metadata does not name it, and does not show why. Everything is kept.
 */
export type RemovalReason = 'deleted' | 'moved' | 'unexplained'

type DiskOptions = PartitionStorageOptions &
  Pick<SharedLogOptions, 'memberId' | 'random' | 'space' | 'stall'> & { clock: Clock }

/** Hears of damage found at run time. */
export interface DamageListener {
  damaged(id: bigint, damage: ReplicaDamage): void
  /** The shared log was damaged, and has been rewritten from memory without loss. */
  logRewritten(damage: ReplicaDamage): void
}

/** A replica's initial state. */
export interface StoredReplica {
  readonly isNew: boolean
  readonly checkpoint: SnapshotMetadata
  readonly hardState: HardState
  readonly entries: readonly Entry[]
  readonly records: Records
}

interface FoundingGroup {
  readonly id: bigint
  readonly replicas: readonly MemberId[]
  readonly joins?: boolean | undefined
  /** The metadata records a leader, so the group may have data. */
  readonly hadLeader?: boolean | undefined
}

/** A replica whose stored data must not be used. */
export interface DamagedReplica {
  readonly damage: ReplicaDamage
}

/** Callbacks the shared log uses to reclaim space. */
interface LogOwner {
  makeCheckpoint(): Promise<void>
}

type FindOwner = (id: bigint) => LogOwner | undefined

/** Stores the logs and records of all groups in a process. */
export interface PartitionStorage {
  /** The groups that have local data. */
  readonly groupIds: readonly bigint[]
  /** Must be called once, before any other method. A `listener` starts the scrub. */
  attach(find: FindOwner, listener?: DamageListener): void
  /** Returns a group's stored state, the initial state for a new group, or its damage. */
  open(group: FoundingGroup): Promise<StoredReplica | DamagedReplica>
  /** Makes {@link open} return the damage until {@link markRebuilt}, even after a restart. */
  markDamaged(id: bigint, damage: ReplicaDamage): Promise<void>
  /**
   * Returns an empty joining replica in place of a stopped, damaged one. It stays marked, and its
   * old data is kept for {@link salvage}.
   */
  reset(id: bigint): Promise<StoredReplica>
  /** Clears the mark and moves the old data to a copy. */
  markRebuilt(id: bigint, origin: CopyOrigin): Promise<void>
  /** Describes what {@link salvage} would start from. */
  remains(id: bigint): Promise<Remains>
  /** The readable batches in a stopped replica's record files, in offset order. */
  readableBatches(id: bigint, includesAside: boolean): AsyncIterator<RecordBatch>
  /**
   * Replaces a stopped, damaged replica with one that has all its readable records and
   * `group.replicas` as its voters. Clears the mark.
   */
  salvage(group: FoundingGroup, extras?: SalvageExtras): Promise<StoredReplica>
  append(id: bigint, write: GroupWrite): Promise<void>
  remove(id: bigint, reason?: RemovalReason): Promise<void>
  quarantine(id: bigint): Promise<void>
  close(): Promise<void>
}

/** The storage of a member without a data directory. */
export class MemoryStorage implements PartitionStorage {
  readonly groupIds = []

  attach(): void {}

  async open(group: FoundingGroup): Promise<StoredReplica> {
    return { ...newReplica(group), records: new Records(new MemoryRecordStore()) }
  }

  async markDamaged(): Promise<void> {}

  reset(id: bigint): Promise<StoredReplica> {
    return this.open({ id, replicas: [], joins: true })
  }

  async markRebuilt(): Promise<void> {}

  async remains(): Promise<Remains> {
    return { term: 0, endOffset: 0, sizeBytes: 0 }
  }

  async *readableBatches(): AsyncGenerator<RecordBatch> {}

  async salvage(group: FoundingGroup, extras?: SalvageExtras): Promise<StoredReplica> {
    const stored = await this.open(group)
    return { ...stored, hardState: { ...stored.hardState, term: extras?.term ?? 1 } }
  }

  async append(): Promise<void> {}

  async remove(): Promise<void> {}

  async quarantine(): Promise<void> {}

  async close(): Promise<void> {}
}

/**
 * One log for all groups, a directory for the records of each, and an inventory that shows whether
 * any of it has been lost.
 */
export class DiskStorage implements PartitionStorage {
  readonly #fileSystem: FileSystem
  readonly #directory: string
  readonly #clock: Clock
  readonly #recordFileBytes: number | undefined
  readonly #log: SharedLog
  readonly #eraser: LogEraser
  readonly #inventory: Inventory
  readonly #asideLogs: AsideLogs
  readonly #copies: KeptCopies
  /** Each group's part of the log, which must survive reclaiming while its replica is stopped. */
  readonly #groups = new Map<bigint, GroupLog>()
  /** The files of each group's current replica. Late reads of an earlier one show no damage. */
  readonly #files = new Map<bigint, RecordFiles>()
  /** Groups with an incomplete removal. */
  readonly #removing = new Set<bigint>()
  readonly #quarantined = new Set<bigint>()
  /** Bounds the open files when thousands of replicas start or are reset at once. */
  readonly #fileWork = new Semaphore(4)
  #listener: DamageListener | undefined
  #scrub: Job | undefined
  #extentTimer: Timer | undefined
  #completionTimer: Timer | undefined
  #closing: Promise<void> | undefined

  private constructor(options: DiskOptions, opened: OpenedSharedLog, inventory: Inventory) {
    this.#fileSystem = options.fileSystem
    this.#directory = options.directory
    this.#clock = options.clock
    this.#recordFileBytes = options.recordFileBytes
    this.#log = opened.log
    this.#eraser = new LogEraser(opened.log, options.clock)
    this.#inventory = inventory
    this.#copies = new KeptCopies(options.fileSystem, options.directory, options.logger)
    const logFolder = join(options.directory, 'log')
    this.#asideLogs = new AsideLogs(options.fileSystem, logFolder, inventory, this.#copies)
    for (const [id, group] of opened.groups) this.#groups.set(id, GroupLog.of(group))
  }

  static async open(options: DiskOptions): Promise<DiskStorage> {
    const inventory = await Inventory.read(options.fileSystem, `${options.directory}.inventory`)
    const opened = await openLog(
      { ...options, directory: join(options.directory, 'log') },
      inventory,
    )
    const storage = new DiskStorage(options, opened, inventory)
    try {
      for (const id of opened.removed) {
        if (!inventory.replicas.has(id)) await storage.#removeRecords(id)
      }
      await storage.#findQuarantined()
      await storage.#asideLogs.load()
    } catch (error) {
      await opened.log.close()
      throw error
    }
    if (opened.removed.size > 0) storage.#eraser.eraseSoon()
    return storage
  }

  get groupIds(): readonly bigint[] {
    const ids = new Set([
      ...this.#inventory.replicas.keys(),
      ...this.#groups.keys(),
      ...this.#removing,
    ])
    return [...ids].filter((id) => !this.#quarantined.has(id))
  }

  attach(find: FindOwner, listener?: DamageListener): void {
    this.#listener = listener
    this.#log.attach({
      makeCheckpoints: async (ids) => {
        for (const id of ids) await find(id)?.makeCheckpoint()
      },
      entriesAfterCheckpoint: (id) => this.#groups.get(id)?.entries ?? [],
      grown: () => this.#saveExtentSoon(),
    })
    if (listener !== undefined) this.#scrub = startScrub(this.#clock, () => this.#checks(listener))
  }

  async open(group: FoundingGroup): Promise<StoredReplica | DamagedReplica> {
    const { id } = group
    if (this.#quarantined.has(id)) {
      const message = `cannot start partition group ${toHexId(id)}: quarantined data with the same ID exists on this member`
      throw new MetastoreError('partition-failed', message)
    }
    if (this.#removing.has(id)) await this.remove(id, 'moved')
    this.#completeInventoryLater()
    const damage = this.#inventory.markOf(id)?.damage ?? (await this.#findDamage(group))
    if (damage !== undefined) {
      // If this fails, the next start finds the same damage.
      await this.markDamaged(id, damage).catch(() => {})
      return { damage }
    }
    const { checkpoint, currentHardState: hardState, entries = [] } = this.#groups.get(id) ?? {}
    if (checkpoint === undefined || hardState === undefined) {
      // Record files that the log does not know would be overwritten.
      await this.#keepAll(id)
      return this.#create(id, newReplica(group), new Records(this.filesOf(id)))
    }
    const records = new Records(this.filesOf(id), checkpoint.state)
    // The log already shows that the replica exists, so a full disk need not keep it from starting.
    await this.#list(id).catch(() => {})
    return {
      isNew: false,
      checkpoint: checkpoint.snapshot,
      hardState,
      entries: [...entries],
      records,
    }
  }

  markDamaged(id: bigint, damage: ReplicaDamage): Promise<void> {
    if (this.#inventory.markOf(id) === undefined) {
      // An unlisted replica may be in a log that was set aside without an inventory.
      const asideLog = this.#groups.has(id) && this.#inventory.wasFound ? 0 : this.#asideLogs.last
      this.#inventory.set(id, { damage, asideLog })
    }
    return this.#inventory.save()
  }

  async reset(id: bigint): Promise<StoredReplica> {
    await this.#inFolder(id, (folder) => {
      return setReplicaAside(this.#fileSystem, folder, this.#groups.get(id))
    })
    const replica = newReplica({ id, replicas: [], joins: true })
    return this.#create(id, replica, new Records(this.filesOf(id)))
  }

  async markRebuilt(id: bigint, origin: CopyOrigin, log?: GroupLog): Promise<void> {
    if (this.#inventory.markOf(id) !== undefined) {
      await this.#inFolder(id, async (folder) => {
        await this.#copies.keepReplica(id, folder, log ?? (await this.#oldLogOf(id)), origin)
      })
      this.#inventory.set(id, 'intact')
    }
    await this.#inventory.save()
    await this.#asideLogs.retireUnneeded()
  }

  remains(id: bigint): Promise<Remains> {
    return this.#inFolder(id, async (folder) => {
      return remainsOf(this.#fileSystem, folder, await this.#longestLogOf(id))
    })
  }

  /** Returns undefined if nothing is stored of the group. */
  async copyOf(id: bigint): Promise<ReplicaCopy | undefined> {
    if (!this.#inventory.replicas.has(id) || this.#quarantined.has(id)) return undefined
    const isDamaged = this.#inventory.markOf(id) !== undefined
    const log = isDamaged ? await this.#longestLogOf(id) : this.#groups.get(id)
    return new ReplicaCopy(this.#fileSystem, this.#recordsOf(id), log, isDamaged)
  }

  /** Bypasses `#fileWork`, or members that salvage from each other could deadlock. */
  readableBatches(id: bigint, includesAside: boolean): AsyncIterator<RecordBatch> {
    return readableBatches(this.#fileSystem, this.#recordsOf(id), includesAside)
  }

  async salvage({ id, replicas }: FoundingGroup, extras?: SalvageExtras): Promise<StoredReplica> {
    const { log, records } = await this.#inFolder(id, async (folder) => {
      const log = await this.#longestLogOf(id)
      return { log, records: await salvageRecords(this.#fileSystem, folder, log, extras) }
    })
    // An index above 1 keeps an empty replica from looking up to date.
    const index = Math.max(log?.lastIndex ?? 0, 1) + 1
    const term = Math.max((log?.currentHardState.term ?? 0) + 1, extras?.term ?? 0)
    const checkpoint = { index, term: 1, configuration: configurationOf(replicas) }
    const hardState = { ...initialHardState, term, commit: index }
    const replica = { isNew: false, checkpoint, hardState, entries: [] }
    const stored = await this.#create(id, replica, new Records(this.filesOf(id), records.state))
    await this.markRebuilt(id, 'other', log)
    return stored
  }

  append(id: bigint, write: GroupWrite): Promise<void> {
    const { checkpoint, entries, hardState } = write
    const group = this.#groups.get(id)
    if (checkpoint !== undefined) group?.checkpointed(checkpoint, checkpoint.replacesLog)
    for (const entry of entries) group?.entry(entry)
    if (hardState !== undefined) group?.hardState(hardState)
    return this.#log.append(id, write)
  }

  async remove(id: bigint, reason: RemovalReason = 'deleted'): Promise<void> {
    if (reason === 'deleted') await this.#inFolder(id, () => this.#copies.removeAll(id))
    else if (reason === 'unexplained' || this.#inventory.markOf(id)) await this.#keepAll(id)
    this.#groups.delete(id)
    this.#files.delete(id)
    this.#removing.add(id)
    await this.#log.remove(id)
    this.#eraser.eraseSoon()
    await this.#removeRecords(id)
    this.#inventory.set(id, undefined)
    this.#removing.delete(id)
    // The log records the removal, so a full disk need not fail it.
    await this.#inventory.save().catch(() => {})
    await this.#asideLogs.retireUnneeded()
  }

  async quarantine(id: bigint): Promise<void> {
    this.#quarantined.add(id)
    await makeDurableDirectory(
      this.#fileSystem,
      join(this.#directory, quarantineFolder, toHexId(id)),
    )
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #close(): Promise<void> {
    this.#eraser.close()
    this.#extentTimer?.cancel()
    this.#completionTimer?.cancel()
    await this.#scrub?.close()
    try {
      await this.#log.close()
    } finally {
      this.#inventory.update({ log: { ...this.#log.extent, isClosed: true } })
      // An earlier extent is still true.
      await this.#inventory.save().catch(() => {})
    }
  }

  #saveExtentSoon(): void {
    const { extent } = this.#log
    const isNewSegment = extent.lastSegment !== this.#inventory.state.log?.lastSegment
    const save = () => {
      this.#inventory.update({ log: this.#log.extent })
      // An earlier extent is still true, and the next write tries again.
      this.#inventory.save().catch(() => {})
    }
    if (isNewSegment) save()
    if (this.#closing !== undefined) return
    this.#extentTimer ??= this.#clock.schedule(extentDelayMs, () => {
      this.#extentTimer = undefined
      save()
    })
  }

  /** The replicas that the metadata assigns to this member are all opened at about the same time. */
  #completeInventoryLater(): void {
    if (!this.#inventory.state.isIncomplete || this.#closing !== undefined) return
    this.#completionTimer ??= this.#clock.schedule(completionMs, () => {
      this.#inventory.update({ isIncomplete: false })
      this.#inventory.save().catch(() => {})
    })
  }

  async #findDamage(group: FoundingGroup): Promise<ReplicaDamage | undefined> {
    const { id, hadLeader = false, joins = false } = group
    const state = this.#groups.get(id)?.checkpoint?.state
    const { path, state: inventory } = this.#inventory
    if (state === undefined && !inventory.isIncomplete) return undefined
    return this.#inFolder(id, async (folder) => {
      if (state === undefined) {
        const isLost = (hadLeader && !joins) || (await this.#fileSystem.exists(folder))
        const reason = `the replica is missing from the log, and ${basename(path)} was lost too`
        return isLost ? { file: join(this.#directory, 'log'), reason } : undefined
      }
      if (await hasRemains(this.#fileSystem, folder)) {
        return { file: path, reason: 'the file was lost while the replica was being rebuilt' }
      }
      return findMissingRecords(this.#fileSystem, folder, state)
    })
  }

  /** One pass of the scrub. */
  *#checks(listener: DamageListener): Generator<(pace: Pace) => Promise<void>> {
    yield () => this.#inventory.repair()
    yield () => this.#asideLogs.retireUnneeded()
    yield async (pace) => {
      const damage = await scrubLog(this.#fileSystem, this.#log, pace)
      if (damage === undefined) return
      await makeDurableDirectory(this.#fileSystem, join(this.#directory, 'log'))
      await this.#log.rewrite()
      listener.logRewritten(damage)
    }
    for (const [id, group] of [...this.#groups]) {
      const state = () => {
        const isCurrent = this.#groups.get(id) === group && !this.#inventory.markOf(id)
        return isCurrent ? group.checkpoint?.state : undefined
      }
      yield async (pace) => {
        const damage = await scrubRecords(this.#fileSystem, this.#recordsOf(id), state, pace)
        if (damage !== undefined) listener.damaged(id, damage)
      }
    }
  }

  /** Moves all that is stored of a stopped replica to a copy. */
  #keepAll(id: bigint): Promise<void> {
    return this.#inFolder(id, async (folder) => {
      const isListed = this.#groups.has(id) || this.#inventory.replicas.has(id)
      if (!isListed && !(await this.#fileSystem.exists(folder))) return
      await setRecordsAside(this.#fileSystem, folder)
      await this.#copies.keepReplica(id, folder, await this.#longestLogOf(id), 'other')
    })
  }

  /** The old log of a damaged replica, or the new one if a rebuild got further. */
  async #longestLogOf(id: bigint): Promise<GroupLog | undefined> {
    return longer(await this.#oldLogOf(id), this.#groups.get(id))
  }

  async #oldLogOf(id: bigint): Promise<GroupLog | undefined> {
    const shared = await this.#asideLogs.logOf(id)
    return longer(shared, await readRemains(this.#fileSystem, this.#recordsOf(id)))
  }

  async #findQuarantined(): Promise<void> {
    const names = new Set(await namesIn(this.#fileSystem, join(this.#directory, quarantineFolder)))
    for (const id of this.#inventory.replicas.keys()) {
      if (names.has(toHexId(id))) this.#quarantined.add(id)
    }
  }

  /** Replaces any earlier replica of the group in the same write. */
  async #create(
    id: bigint,
    replica: Omit<StoredReplica, 'records'>,
    records: Records,
  ): Promise<StoredReplica> {
    const checkpoint = { snapshot: replica.checkpoint, state: records.state, replacesLog: false }
    const { hardState } = replica
    this.#groups.set(id, new GroupLog())
    await Promise.all([
      this.#log.remove(id),
      this.append(id, { checkpoint, entries: [], hardState, mustSync: true }),
    ])
    await this.#list(id)
    return { ...replica, records }
  }

  /** A replica is listed after the log has it, and before it can vote. */
  #list(id: bigint): Promise<void> {
    invariant(this.#groups.has(id), 'the inventory lists only replicas that the log has')
    if (!this.#inventory.replicas.has(id)) {
      this.#inventory.set(id, 'intact')
      this.#inventory.update({ log: this.#log.extent })
    }
    return this.#inventory.save()
  }

  #removeRecords(id: bigint): Promise<void> {
    return this.#inFolder(id, async (folder) => {
      if (!(await this.#fileSystem.exists(folder))) return
      await this.#fileSystem.remove(folder)
      await this.#fileSystem.syncDirectory(dirname(folder))
    })
  }

  async #inFolder<T>(id: bigint, work: (folder: string) => Promise<T>): Promise<T> {
    const folder = this.#recordsOf(id)
    let result: T | undefined
    try {
      await this.#fileWork.run(async () => {
        result = await work(folder)
      })
    } catch (error) {
      throw creationFailed(`accessing ${folder}`, error)
    }
    return result as T
  }

  /** Replaces the files of the group's previous replica. */
  filesOf(id: bigint): RecordFiles {
    const files: RecordFiles = new RecordFiles(this.#fileSystem, this.#recordsOf(id), {
      maxFileBytes: this.#recordFileBytes,
      onDamage: (damage) => {
        if (this.#files.get(id) === files) this.#listener?.damaged(id, damage)
      },
    })
    this.#files.set(id, files)
    return files
  }

  #recordsOf(id: bigint): string {
    return join(this.#directory, 'records', toHexId(id))
  }
}

/**
 * A new group starts after index 1, as if its configuration came from a snapshot. A replica that
 * joins later therefore cannot catch up from the log, and receives a snapshot that includes the
 * configuration.
 */
function newReplica({ replicas, joins = false }: FoundingGroup): Omit<StoredReplica, 'records'> {
  if (joins) {
    const checkpoint = { index: 0, term: 0, configuration: configurationOf([]) }
    return { isNew: false, checkpoint, hardState: initialHardState, entries: [] }
  }
  const checkpoint = { index: 1, term: 1, configuration: configurationOf(replicas) }
  const hardState = { ...initialHardState, term: 1, commit: 1 }
  return { isNew: true, checkpoint, hardState, entries: [] }
}
