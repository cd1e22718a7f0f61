import { join } from 'node:path'
import type { Clock } from '../../base/clock.js'
import { MetastoreError } from '../../base/errors.js'
import type { FileSystem } from '../../base/file-system.js'
import { toHexId } from '../../base/ids.js'
import type { Random } from '../../base/random.js'
import {
  configurationOf,
  type Entry,
  type HardState,
  initialHardState,
  type MemberId,
  type SnapshotMetadata,
} from '../../consensus/raft/index.js'
import { asDiskError, makeDurableDirectory } from '../../consensus/wal/disk-io.js'
import {
  type GroupCheckpoint,
  type GroupWrite,
  type RecoveredGroup,
  SharedLog,
} from '../../consensus/wal/shared-log.js'
import type { ReplicaDamage } from './damage.js'
import { RecordFiles } from './record-files.js'
import { MemoryRecordStore, type RecordStore } from './record-store.js'
import { Records } from './records.js'

/** Marks quarantined groups. Their data stays in place, because part of it is in the shared log. */
const quarantineFolder = 'unknown'

export interface PartitionStorageOptions {
  readonly fileSystem: FileSystem
  /** Holds the shared log in `log` and each group's records in `records/<id>`. */
  readonly directory: string
  /** Log segment size. Defaults to 64 MiB. */
  readonly segmentBytes?: number | undefined
  /** Log size above which space is reclaimed. Defaults to 128 MiB. */
  readonly maxSealedBytes?: number | undefined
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
  entriesAfter(checkpointIndex: number): readonly Entry[]
}

type FindOwner = (id: bigint) => LogOwner | undefined

/** Stores the logs and records of all groups in a process. */
export interface PartitionStorage {
  /** The groups that have local data. */
  readonly groupIds: readonly bigint[]
  /** Must be called once, before any other method. */
  attach(find: FindOwner): void
  /** Returns a group's stored state, the initial state for a new group, or its damage. */
  open(group: FoundingGroup): Promise<StoredReplica | DamagedReplica>
  /** Makes {@link open} return the damage until {@link markRebuilt}, even after a restart. */
  markDamaged(id: bigint, damage: ReplicaDamage): Promise<void>
  /**
   * Returns an empty joining replica in place of a stopped, damaged one. It stays marked, and its
   * old data is kept for {@link salvage}.
   */
  reset(id: bigint): Promise<StoredReplica>
  /** Clears the mark and deletes the old data. */
  markRebuilt(id: bigint): Promise<void>
  /**
   * Replaces a stopped, damaged replica with one that has all its readable records and
   * `group.replicas` as its voters. Clears the mark.
   */
  salvage(group: FoundingGroup): Promise<StoredReplica>
  append(id: bigint, write: GroupWrite): Promise<void>
  remove(id: bigint): Promise<void>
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

  salvage(group: FoundingGroup): Promise<StoredReplica> {
    return this.open(group)
  }

  async append(): Promise<void> {}

  async remove(): Promise<void> {}

  async quarantine(): Promise<void> {}

  async close(): Promise<void> {}
}

/** One log for all groups, and a directory for the records of each. */
export class DiskStorage implements PartitionStorage {
  readonly #fileSystem: FileSystem
  readonly #directory: string
  readonly #log: SharedLog
  /** Groups recovered at startup that have not written since. */
  readonly #found: Map<bigint, RecoveredGroup>
  readonly #checkpoints = new Map<bigint, GroupCheckpoint>()
  /** Groups with an incomplete removal. */
  readonly #removing = new Set<bigint>()
  readonly #quarantined = new Set<bigint>()
  readonly #damaged = new Map<bigint, ReplicaDamage>()

  private constructor(
    { fileSystem, directory }: PartitionStorageOptions,
    log: SharedLog,
    found: ReadonlyMap<bigint, RecoveredGroup>,
  ) {
    this.#fileSystem = fileSystem
    this.#directory = directory
    this.#log = log
    this.#found = new Map(found)
    for (const [id, { checkpoint }] of found) this.#checkpoints.set(id, checkpoint)
  }

  static async open(
    options: PartitionStorageOptions & { memberId: MemberId; random: Random; clock: Clock },
  ): Promise<DiskStorage> {
    const { log, groups, removed } = await SharedLog.open({
      ...options,
      directory: join(options.directory, 'log'),
    })
    const storage = new DiskStorage(options, log, groups)
    for (const id of removed) if (!groups.has(id)) await storage.#removeRecords(id)
    await storage.#findQuarantined()
    return storage
  }

  get groupIds(): readonly bigint[] {
    return [...this.#checkpoints.keys(), ...this.#removing].filter(
      (id) => !this.#quarantined.has(id),
    )
  }

  attach(find: FindOwner): void {
    this.#log.attach({
      makeCheckpoints: async (ids) => {
        for (const id of ids) await find(id)?.makeCheckpoint()
      },
      entriesAfterCheckpoint: (id) => {
        const { index } = this.#checkpoints.get(id)?.snapshot ?? { index: 0 }
        return find(id)?.entriesAfter(index) ?? this.#found.get(id)?.entries ?? []
      },
    })
  }

  async open(group: FoundingGroup): Promise<StoredReplica | DamagedReplica> {
    const damage = this.#damaged.get(group.id)
    if (damage !== undefined) return { damage }
    if (this.#quarantined.has(group.id)) {
      const message = `cannot start partition group ${toHexId(group.id)}: quarantined data with the same ID exists on this member`
      throw new MetastoreError('partition-failed', message)
    }
    if (this.#removing.has(group.id)) await this.remove(group.id)
    const store = new RecordFiles(this.#fileSystem, this.#recordsOf(group.id))
    const found = this.#found.get(group.id)
    if (found === undefined) return this.#create(group, store)
    const { checkpoint, hardState, entries } = found
    const records = new Records(store, checkpoint.state)
    return { isNew: false, checkpoint: checkpoint.snapshot, hardState, entries, records }
  }

  async markDamaged(id: bigint, damage: ReplicaDamage): Promise<void> {
    this.#damaged.set(id, damage)
  }

  async reset(id: bigint): Promise<StoredReplica> {
    await this.remove(id)
    const store = new RecordFiles(this.#fileSystem, this.#recordsOf(id))
    return this.#create({ id, replicas: [], joins: true }, store)
  }

  async markRebuilt(id: bigint): Promise<void> {
    this.#damaged.delete(id)
  }

  async salvage(group: FoundingGroup): Promise<StoredReplica> {
    await this.remove(group.id)
    this.#damaged.delete(group.id)
    return this.#create(group, new RecordFiles(this.#fileSystem, this.#recordsOf(group.id)))
  }

  append(id: bigint, write: GroupWrite): Promise<void> {
    const { checkpoint } = write
    if (checkpoint !== undefined) this.#checkpoints.set(id, checkpoint)
    this.#found.delete(id)
    return this.#log.append(id, write)
  }

  async remove(id: bigint): Promise<void> {
    this.#found.delete(id)
    this.#checkpoints.delete(id)
    this.#removing.add(id)
    await this.#log.remove(id)
    await this.#removeRecords(id)
    this.#removing.delete(id)
  }

  async quarantine(id: bigint): Promise<void> {
    this.#quarantined.add(id)
    await makeDurableDirectory(
      this.#fileSystem,
      join(this.#directory, quarantineFolder, toHexId(id)),
    )
  }

  close(): Promise<void> {
    return this.#log.close()
  }

  async #findQuarantined(): Promise<void> {
    const folder = join(this.#directory, quarantineFolder)
    if (!(await this.#fileSystem.exists(folder))) return
    const names = new Set(await this.#fileSystem.list(folder))
    for (const id of this.#found.keys()) if (names.has(toHexId(id))) this.#quarantined.add(id)
  }

  async #create(group: FoundingGroup, store: RecordStore): Promise<StoredReplica> {
    const replica = newReplica(group)
    const records = new Records(store)
    const checkpoint = { snapshot: replica.checkpoint, state: records.state, replacesLog: false }
    const { hardState } = replica
    await this.append(group.id, { checkpoint, entries: [], hardState, mustSync: true })
    return { ...replica, records }
  }

  async #removeRecords(id: bigint): Promise<void> {
    const path = this.#recordsOf(id)
    try {
      if (await this.#fileSystem.exists(path)) await this.#fileSystem.remove(path)
    } catch (error) {
      throw asDiskError(`removing ${path}`, error)
    }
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
