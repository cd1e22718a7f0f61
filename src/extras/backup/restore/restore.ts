import { dirname, join } from 'node:path'
import { raisedRevision, type Timeline } from '../../../archive/format/index.js'
import type { Spill } from '../../../archive/replay/index.js'
import { type FileSystem, readingFile } from '../../../base/disk/file-system.js'
import { systemCodeOf } from '../../../base/disk/io-errors.js'
import { configurationError, MetastoreError, messageOf } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import { randomPositiveId } from '../../../base/random.js'
import {
  createLogOfRestored,
  recoveryTerm,
  restoredPosition,
} from '../../../consensus/driver/index.js'
import { newIdentities } from '../../../member/admission/identities.js'
import { writeIdentities } from '../../../member/admission/identities-file.js'
import type { MemberConfiguration } from '../../../member/configuration/index.js'
import type { DataDirectory } from '../../../member/data-directory/data-directory.js'
import {
  type CreateDirectories,
  checkInstall,
  type InstallOptions,
  installData,
} from '../../../member/data-directory/install.js'
import { type DirectoryLocation, locationOf } from '../../../member/data-directory/location.js'
import type { MemberIdentity } from '../../../member/data-directory/member-identity.js'
import { identityFromFlags } from '../../../member/decide/facts.js'
import type { MemberEnvironment } from '../../../member/environment.js'
import { readEtcdLog } from '../../../member/etcd/etcd-log.js'
import { EtcdSnapshot, raiseRevision } from '../../../store/backup/index.js'
import { MemoryEngine } from '../../../store/engine/index.js'
import { ancestryCommand, ReplicatedState } from '../../../store/index.js'
import {
  type AuthContents,
  type Change,
  type Lease,
  restoreContents,
  type StateContents,
} from '../../../store/mvcc/index.js'
import {
  describeMissingRecords,
  type RecordsSummary,
  RestorePlan,
  type Resumption,
  rewindConsumers,
  SavedTopics,
} from '../../../topics/backup/index.js'
import type { RevisionInfo } from '../../../wire/index.js'
import { earliest, fits, type OtherCopy, trustedFrom } from './kept-history.js'
import { measureCapacity } from './member-capacity.js'
import {
  type FoundRecords,
  findRecords,
  type PlannedRecords,
  restorePartitions,
} from './restore-topics.js'
import { explainSpace } from './space-error.js'

/**
 * Opens a snapshot and passes it to `work`.
 * @throws MetastoreError naming the file: `configuration-invalid` if it is unreadable,
 * `data-corrupt` if it is corrupt
 */
export async function withSnapshot<T>(
  path: string,
  work: (snapshot: EtcdSnapshot) => Promise<T>,
  files: Pick<FileSystem, 'open'>,
): Promise<T> {
  await using file = await files.open(path, 'read').catch((error: unknown) => {
    throw error instanceof MetastoreError ? error : configurationError(messageOf(error), error)
  })
  return await work(await EtcdSnapshot.open(file).catch(nameFile(path)))
}

/** Adds the file name to the error for a corrupt or unreadable snapshot. */
export function nameFile(path: string): (error: unknown) => never {
  return (error) => {
    // A target's failure says nothing about the contents, and already names the object.
    if (error instanceof MetastoreError && error.code.startsWith('backup-')) throw error
    const code = systemCodeOf(error) === undefined ? 'data-corrupt' : 'configuration-invalid'
    throw new MetastoreError(code, `${path}: ${messageOf(error)}`, { cause: error })
  }
}

/** What identifies a source: an archive's timeline, or the members in a file. */
export type Origin = { readonly revision: number } & (
  | { readonly timeline: Timeline }
  | { readonly memberIds: readonly bigint[] }
)

export interface RestoreOptions extends InstallOptions {
  readonly environment: Pick<
    MemberEnvironment,
    'clock' | 'disk' | 'random' | 'heapBytes' | 'memoryBytes'
  >
  readonly configuration: MemberConfiguration
  /** Default: derived from the configuration. */
  readonly identity?: MemberIdentity
  /**
   * Whether only this member is restored, and the others receive the data through Raft. The cluster
   * then continues for its clients, so it keeps as much history as fits.
   */
  readonly isLoader?: boolean | undefined
  /** Whether the operator has named the source of a recovery. */
  readonly isNamed?: boolean | undefined
  /** The last known Raft term, which the restore raises. Default: the snapshot's. */
  readonly term?: number | undefined
  /** What members are known to have reached beyond the source. The restore continues above it. */
  readonly highest?: { readonly revision: number; readonly term: number } | undefined
  /** For a loader, the other known copies of the data, given what identifies the source. */
  readonly otherCopies?: ((source: Origin) => readonly OtherCopy[]) | undefined
  /** Newer users and roles, which replace those of the source. */
  readonly auth?: AuthContents | undefined
  /** The encoded ancestry to keep. Needs a raised revision. */
  readonly ancestry?: string | undefined
  /** Amount to add to the snapshot's revision; 0 preserves revisions and history. */
  readonly raisedBy: number
  /** Chooses the revision to continue at, given the least that `raisedBy` allows. */
  readonly chooseRevision?: ((least: number) => number) | undefined
  /** Called with the number of changes read so far. */
  readonly onRestored: (changes: number) => void
}

export interface Restored {
  readonly clusterId: bigint
  readonly revision: number
  /** How far `revision` was raised. */
  readonly addedRevisions: number
  /** Says if a loader has left out history that its source has. */
  readonly historyWarnings: readonly string[]
  readonly changes: number
  readonly leases: number
  readonly topics: number
  /** Undefined if the snapshot has no records file. */
  readonly records: RecordsSummary | undefined
  /** How many consumers had stored offsets beyond the restored records. */
  readonly rewoundConsumers: number
  /** Warnings that name the topics which came back empty or older than the keys. */
  readonly missingRecords: readonly string[]
}

/**
 * Creates the data directory for a member of a new cluster from a snapshot. All members must be
 * restored from the same snapshot. The directory is completed only if the whole snapshot is valid,
 * and so is its records file, if there is one. An interrupted restore can be repeated.
 * @throws MetastoreError `data-directory-unusable` if data already exists; `data-corrupt`, naming
 * the file; `no-space`, `disk-failed`
 */
export function restoreDataDirectory(
  options: RestoreOptions & Pick<RestoreSource, 'usedRevision'> & { readonly path: string },
  files: Pick<FileSystem, 'open'> = options.environment.disk.fileSystem,
): Promise<Restored> {
  const { path, usedRevision } = options
  const work = async (snapshot: EtcdSnapshot) => {
    const { location, identity } = await checkedTarget(options)
    const topics = await SavedTopics.readForRestore(snapshot).catch(nameFile(path))
    const verify = () => snapshot.checkChecksum().catch(nameFile(path))
    // A damaged snapshot must not be reported as a mismatched records file.
    const records = await findRecords(path, snapshot, topics, files).catch(
      async (error: unknown) => {
        await verify()
        throw error
      },
    )
    const sizeOf = (name: string) => readingFile(files, name, (file) => file.size())
    const recordsBytes = records && (await sizeOf(records.summary.path))
    const source = {
      contents: snapshot,
      history: options.isLoader
        ? await historyOfFile(snapshot, location, recordsBytes ?? 0, options).catch(nameFile(path))
        : undefined,
      topics,
      records,
      usedRevision,
      verify,
      rethrow: nameFile(path),
    }
    const term =
      options.term ?? (await savedTerm(options.environment.disk.fileSystem, snapshot, path))
    const measure = async () => ({ peakBytes: await sizeOf(path), recordsBytes })
    return installData(
      location,
      (create) => restore(source, identity, create, { ...options, term }),
      options,
    ).catch(explainSpace(location, measure))
  }
  return withSnapshot(path, work, files)
}

/** A file is restored whole, so the member sweeps what is not kept. */
async function historyOfFile(
  snapshot: EtcdSnapshot,
  location: DirectoryLocation,
  recordsBytes: number,
  options: RestoreOptions,
): Promise<RestoreSource['history']> {
  const revision = Math.max(snapshot.revision, snapshot.compactedRevision)
  const memberIds = (await snapshot.cluster()).members.map(({ id }) => id)
  const copies = options.otherCopies?.({ memberIds, revision })
  const first = await trustedFrom(snapshot, revision, copies ?? [])
  if (first === undefined) return undefined
  const capacity = await measureCapacity(options, location, recordsBytes)
  return (usageAt) => earliest(first, revision, (each) => fits(usageAt(each), capacity))
}

/** A database in etcd's data directory has the WAL beside it, which also covers etcd 3.4. */
async function savedTerm(files: FileSystem, snapshot: EtcdSnapshot, path: string): Promise<number> {
  if (snapshot.savedBy !== 'etcd') return snapshot.appliedTerm
  const range = { entriesAfter: Infinity, changesAfter: Infinity }
  const log = snapshot.hasChecksum
    ? undefined
    : await readEtcdLog(files, join(path, '../../wal'), range).catch(() => undefined)
  return Math.max(restoredPosition.term, snapshot.appliedTerm, log?.term ?? 0)
}

/** Checks that the member's directories are new, and derives its identity. */
export async function checkedTarget(
  options: Pick<RestoreOptions, 'configuration' | 'environment' | 'identity'> & InstallOptions,
): Promise<{ location: DirectoryLocation; identity: MemberIdentity }> {
  const { configuration, environment } = options
  const location = locationOf(configuration, environment.disk)
  await checkInstall(location, options)
  return { location, identity: options.identity ?? identityFromFlags(configuration) }
}

/** The state to restore: a snapshot, or the result of a replay. */
interface RestoreSource extends Partial<Pick<Resumption, 'holds' | 'untilMs'>> {
  /** The timeline that was replayed. */
  readonly timeline?: string
  readonly contents: StateContents & { readonly revision: number }
  /** Returns the revision to compact at. Without it, a raised revision compacts all history. */
  readonly history?: StateContents['chooseCompaction']
  /** A database that already has the changes of `contents`, and becomes the member's. */
  readonly spill?: Spill | undefined
  readonly topics: SavedTopics
  readonly records: FoundRecords | undefined
  /** The highest revision that clients may have seen. */
  readonly usedRevision?: number | undefined
  /** Runs once all contents are read. */
  readonly verify?: () => Promise<void>
  /** Explains an error in reading the contents. */
  readonly rethrow?: (error: unknown) => never
}

export async function restore(
  source: RestoreSource,
  configured: MemberIdentity,
  create: CreateDirectories,
  options: RestoreOptions,
): Promise<Restored> {
  const { topics, records: found } = source
  const { raisedBy, isLoader, environment, highest = { revision: 0, term: 0 } } = options
  const savedRevision = Math.max(source.contents.revision, source.contents.compactedRevision)
  const read = new ReadContents(source, options.onRestored)
  const spans = found?.summary.spans
  const { chooseRevision = (least) => least } = options
  const usedRevision = Math.max(source.usedRevision ?? 0, highest.revision)
  const raise = (revision: number) =>
    chooseRevision(raisedRevision(revision, raisedBy, usedRevision))
  // The old cluster may have used the next revision, so updates that clients can see follow the gap.
  const { history } = source
  const updatedRevision = (history ? raise(savedRevision) : savedRevision) + 1
  let identity = configured
  let records: PlannedRecords | undefined
  if ((found !== undefined || isLoader) && topics.count > 0) {
    // The partitions of a loader grow back as the other members join.
    const members = identity.initialMembers.filter(
      ({ id }) => !isLoader || id === identity.memberId,
    )
    // Members that restore independently must agree.
    const epochId = toHexId(isLoader ? randomPositiveId(environment.random) : BigInt(savedRevision))
    const plan = new RestorePlan(topics, members, updatedRevision, {
      spans,
      epochId,
      origin: isLoader ? (source.timeline ?? `before-${epochId}`) : undefined,
      holds: source.holds ?? 'none',
      untilMs: source.untilMs,
      isNamed: options.isNamed,
    })
    if (found !== undefined && !isLoader) {
      const clusterId = plan.clusterId(identity.clusterId, found.summary.checksum)
      identity = { ...identity, clusterId }
    }
    records = { found, plan }
  }
  const { clusterId } = identity
  const endOf = (id: bigint) =>
    records?.plan.held.has(id) ? undefined : (spans?.get(id)?.endOffset ?? 0)
  const rewound = rewindConsumers(topics, endOf, updatedRevision)
  const updates = [...(records?.plan.changes ?? [])]
  for (const keyValue of rewound) {
    updates.push({ main: updatedRevision, sub: updates.length, isDeletion: false, keyValue })
  }
  const lastRevision = savedRevision + (updates.length === 0 ? 0 : 1)
  const revision = history ? updatedRevision - (updates.length === 0 ? 1 : 0) : raise(lastRevision)
  const skipped = history ? raiseRevision(read, updatedRevision - 1, read.compactedRevision) : read
  const updated = followedBy(skipped, updates)
  const contents = history || raisedBy === 0 ? updated : raiseRevision(updated, revision)
  let { compactedRevision } = contents
  const chooseCompaction: typeof history = (usageAt) => {
    compactedRevision = history?.(usageAt) ?? compactedRevision
    return compactedRevision
  }
  const knownTerm = Math.max(options.term ?? restoredPosition.term, highest.term)
  const term = recoveryTerm(knownTerm, environment.clock.dateMs())
  let summary = found?.summary
  await create(identity, async (directory) => {
    const ancestry = options.ancestry ? ancestryCommand(options.ancestry) : undefined
    const restored = {
      ...contents,
      auth: options.auth ?? contents.auth,
      ancestry,
      chooseCompaction,
    }
    await fill(directory, restored, source.spill, { ...options, term })
    // Without the file, the directory would look like one that has already run.
    const directoryId = randomPositiveId(environment.random)
    await writeIdentities(directory.storage, newIdentities(directoryId, Math.max(revision, 1)))
    await source.verify?.()
    const count = topics.count > 0 ? await restorePartitions(directory, records, environment) : 0
    summary &&= { ...summary, records: count }
  })
  const { changeCount: changes, leaseCount: leases } = read
  return {
    clusterId,
    revision,
    addedRevisions: revision - lastRevision,
    historyWarnings: isLoader ? describeLeftOut(source, compactedRevision) : [],
    changes,
    leases,
    topics: topics.count,
    records: summary,
    rewoundConsumers: rewound.length,
    missingRecords: describeMissingRecords(topics, spans, found?.lagsMs),
  }
}

function describeLeftOut(source: RestoreSource, compactedRevision: number): string[] {
  if (compactedRevision <= source.contents.compactedRevision) return []
  const warning = source.history
    ? `the history before revision ${compactedRevision} is left out, because it does not fit this member or another cluster has used those revisions; watches that resume from there are canceled`
    : 'the history is left out, because another cluster has used the same revisions; all watches are canceled'
  return [warning]
}

function followedBy(contents: StateContents, updates: readonly Change[]): StateContents {
  const { alarms, auth, rules, prefixOwner, compactedRevision } = contents
  return {
    alarms,
    auth,
    rules,
    prefixOwner,
    compactedRevision,
    leases: () => contents.leases(),
    async *revisionInfos() {
      yield* contents.revisionInfos?.() ?? []
    },
    async *changes() {
      yield* contents.changes()
      yield updates
    },
  }
}

/** Counts the items read from a source, and lets it explain errors. */
class ReadContents implements StateContents {
  readonly #contents: StateContents
  readonly #rethrow: RestoreSource['rethrow']
  readonly #onRestored: RestoreOptions['onRestored']
  changeCount = 0
  leaseCount = 0

  constructor({ contents, rethrow }: RestoreSource, onRestored: RestoreOptions['onRestored']) {
    this.#contents = contents
    this.#rethrow = rethrow
    this.#onRestored = onRestored
  }

  get compactedRevision(): number {
    return this.#contents.compactedRevision
  }

  get alarms() {
    return this.#contents.alarms
  }

  get auth() {
    return this.#contents.auth
  }

  get rules() {
    return this.#contents.rules
  }

  get prefixOwner() {
    return this.#contents.prefixOwner
  }

  changes(): AsyncIterable<readonly Change[]> {
    return this.#read(this.#contents.changes(), (count) => {
      this.changeCount += count
      this.#onRestored(this.changeCount)
    })
  }

  leases(): AsyncIterable<readonly Lease[]> {
    return this.#read(this.#contents.leases(), (count) => {
      this.leaseCount += count
    })
  }

  revisionInfos(): AsyncIterable<readonly RevisionInfo[]> {
    return this.#read(this.#contents.revisionInfos?.() ?? [], () => {})
  }

  async *#read<T>(
    chunks: AsyncIterable<readonly T[]> | [],
    onRead: (count: number) => void,
  ): AsyncGenerator<readonly T[], void> {
    try {
      for await (const some of chunks) {
        onRead(some.length)
        yield some
      }
    } catch (error) {
      this.#rethrow?.(error)
      throw error
    }
  }
}

async function fill(
  directory: DataDirectory,
  contents: StateContents,
  spill: Spill | undefined,
  { term, environment }: RestoreOptions,
): Promise<void> {
  const { engine: kind, initialMembers, clusterId, memberId } = directory.identity
  const { disk } = environment
  const memory = kind === 'memory' ? new MemoryEngine() : undefined
  const engine =
    memory ?? spill?.engine ?? (await disk.openEngine({ folder: directory.levelFolder }))
  try {
    const indexFolder = kind === 'level' ? directory.indexFolder : undefined
    await restoreContents(engine, contents, restoredPosition, indexFolder)
    await createLogOfRestored({
      groupId: clusterId,
      memberId,
      initialVoters: initialMembers.map(({ id }) => id),
      random: environment.random,
      storage: directory.storage,
      term,
      inMemory: memory && (await ReplicatedState.open(memory)),
    })
  } finally {
    await engine.close()
  }
  if (spill === undefined) return
  // Windows cannot rename over the empty folder. The install syncs its parent before it commits.
  await disk.fileSystem.remove(directory.levelFolder)
  await disk.fileSystem.rename(spill.folder, directory.levelFolder)
  await disk.fileSystem.syncDirectory(dirname(spill.folder))
}
