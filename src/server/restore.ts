import { join } from 'node:path'
import { EtcdSnapshot, raiseRevision } from '../backup/index.js'
import { MetastoreError, messageOf } from '../base/errors.js'
import { systemFileSystem as files } from '../base/file-system.js'
import { systemCodeOf } from '../base/io-errors.js'
import { SystemRandom } from '../base/random.js'
import { MemoryEngine, type ReplaceableEngine, ReplaceableLevelEngine } from '../engine/index.js'
import { type Change, type Lease, restoreContents, type StateContents } from '../mvcc/index.js'
import { createLogOfRestored, restoredPosition } from '../node/index.js'
import { ReplicatedState } from '../store/index.js'
import { configuredIdentity } from './bootstrap.js'
import type { MemberConfiguration } from './configuration/index.js'
import { DataDirectory, directoryError, recordFileName } from './data-directory.js'

/**
 * Opens a snapshot, and calls `work` with it.
 * @throws MetastoreError whose message is one line that names the file: `configuration-invalid` where it cannot be read,
 *   `data-corrupt` where it is damaged
 */
export async function withSnapshot<T>(
  path: string,
  work: (snapshot: EtcdSnapshot) => Promise<T>,
): Promise<T> {
  const file = await files.open(path, 'read').catch((error: unknown) => {
    throw new MetastoreError('configuration-invalid', messageOf(error), { cause: error })
  })
  try {
    return await work(await EtcdSnapshot.open(file).catch(nameFile(path)))
  } finally {
    await file.close()
  }
}

/** Makes the error of a damaged or unreadable snapshot name its file. */
export function nameFile(path: string): (error: unknown) => never {
  return (error) => {
    const code = systemCodeOf(error) === undefined ? 'data-corrupt' : 'configuration-invalid'
    throw new MetastoreError(code, `${path}: ${messageOf(error)}`, { cause: error })
  }
}

/** Where everything is built before it takes its place. */
const buildingFolder = 'restoring'

export interface RestoreOptions {
  /** The file with the snapshot. */
  readonly path: string
  readonly configuration: MemberConfiguration
  /** Revisions go on so much above those of the snapshot; 0 keeps them, and their history. */
  readonly raisedBy: number
  /** Hears how many changes were read so far. */
  readonly onRestored: (changes: number) => void
}

export interface Restored {
  readonly revision: number
  readonly changes: number
  readonly leases: number
}

/**
 * Makes the data directory of a member of a new cluster, with what a snapshot holds. Each member of the cluster has to be
 * made from the same snapshot. It is checked on the way, and the directory is there only when all of it was right.
 * @throws MetastoreError `data-directory-unusable` if there is data already; `data-corrupt`, with a message that names the
 *   file; `no-space`, `disk-failed`
 */
export function restoreDataDirectory(options: RestoreOptions): Promise<Restored> {
  return withSnapshot(options.path, (snapshot) => restore(snapshot, options))
}

async function restore(snapshot: EtcdSnapshot, options: RestoreOptions): Promise<Restored> {
  const { configuration, path, raisedBy } = options
  const { dataDirectory, walDirectory } = configuration
  if (dataDirectory === undefined) throw directoryError('--data-dir is required')
  const configured = configuredIdentity(configuration)
  const folders = [walDirectory, dataDirectory].filter((folder) => folder !== undefined)
  await DataDirectory.checkVersions({ dataDirectory, walDirectory, configured })
  for (const folder of folders) await files.remove(join(folder, buildingFolder))
  if ((await DataDirectory.inspect({ dataDirectory, walDirectory, configured })) !== undefined) {
    throw directoryError(`data directory ${dataDirectory}: already contains member data`)
  }
  const revision = Math.max(snapshot.revision, snapshot.compactedRevision) + raisedBy
  const read = new ReadContents(snapshot, options)
  const created: string[] = []
  for (const folder of folders) if (!(await files.exists(folder))) created.push(folder)
  try {
    const directory = await DataDirectory.open({
      dataDirectory: join(dataDirectory, buildingFolder),
      walDirectory: walDirectory && join(walDirectory, buildingFolder),
      configured,
    })
    try {
      await fill(directory, raisedBy === 0 ? read : raiseRevision(read, revision))
      await snapshot.checkChecksum().catch(nameFile(path))
    } finally {
      await directory.close()
    }
    for (const folder of folders) await moveIntoPlace(folder)
  } catch (error) {
    for (const folder of created) await files.remove(folder)
    throw error
  } finally {
    for (const folder of folders) await files.remove(join(folder, buildingFolder))
  }
  return { revision, changes: read.changeCount, leases: read.leaseCount }
}

/** Counts what is read of a snapshot, and names its file where it is damaged. */
class ReadContents implements StateContents {
  readonly #snapshot: EtcdSnapshot
  readonly #options: RestoreOptions
  changeCount = 0
  leaseCount = 0

  constructor(snapshot: EtcdSnapshot, options: RestoreOptions) {
    this.#snapshot = snapshot
    this.#options = options
  }

  get compactedRevision(): number {
    return this.#snapshot.compactedRevision
  }

  get alarms() {
    return this.#snapshot.alarms
  }

  get auth() {
    return this.#snapshot.auth
  }

  get prefixOwner() {
    return this.#snapshot.prefixOwner
  }

  changes(): AsyncIterable<readonly Change[]> {
    return this.#read(this.#snapshot.changes(), (count) => {
      this.changeCount += count
      this.#options.onRestored(this.changeCount)
    })
  }

  leases(): AsyncIterable<readonly Lease[]> {
    return this.#read(this.#snapshot.leases(), (count) => {
      this.leaseCount += count
    })
  }

  async *#read<T>(
    chunks: AsyncIterable<readonly T[]>,
    onRead: (count: number) => void,
  ): AsyncGenerator<readonly T[], void> {
    try {
      for await (const some of chunks) {
        onRead(some.length)
        yield some
      }
    } catch (error) {
      nameFile(this.#options.path)(error)
    }
  }
}

async function fill(directory: DataDirectory, contents: StateContents): Promise<void> {
  const { engine: kind, founders, clusterId, memberId } = directory.identity
  const engine: ReplaceableEngine =
    kind === 'memory'
      ? new MemoryEngine()
      : await ReplaceableLevelEngine.open({ folder: directory.levelFolder })
  try {
    const indexFolder = kind === 'level' ? directory.indexFolder : undefined
    await restoreContents(engine, contents, restoredPosition, indexFolder)
    await createLogOfRestored({
      groupId: clusterId,
      memberId,
      initialVoters: founders.map(({ id }) => id),
      random: new SystemRandom(),
      storage: directory.storage,
      inMemory: kind === 'memory' ? await ReplicatedState.open(engine) : undefined,
    })
  } finally {
    await engine.close()
  }
}

/** The record comes last: a directory without one is not complete, and no member starts on it. */
async function moveIntoPlace(folder: string): Promise<void> {
  const from = join(folder, buildingFolder)
  const names = (await files.list(from)).filter(
    (name) => name !== recordFileName && name !== 'lock',
  )
  for (const name of [...names, recordFileName]) {
    await files.syncDirectory(folder)
    await files.rename(join(from, name), join(folder, name))
  }
  await files.syncDirectory(folder)
}
