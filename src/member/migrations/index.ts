import { dirname, join } from 'node:path'
import { type FileSystem, readingFile } from '../../base/disk/file-system.js'
import { isNoSpace } from '../../base/disk/io-errors.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { NodeStorage } from '../../consensus/driver/index.js'
import type { ReplaceableEngine } from '../../store/engine/index.js'
import type { MigrationContext } from './context.js'
import { stageRows } from './level-v2.js'
import { isRowFormat2, metaRow } from './rows-v2.js'
import { stageSnapshots } from './snapshots-v2.js'
import { segmentPaths, stageLog } from './wal-v1.js'
import { isFormat1Segment } from './wal-v1-reader.js'

const mebibyte = 1024 * 1024
const progressBytes = 64 * mebibyte

export interface MigrationOptions {
  /** Location of the log and snapshots. */
  readonly storage: NodeStorage
  /** Undefined for the memory engine. */
  readonly levelFolder: string | undefined
  readonly logger: Logger
  readonly signal?: AbortSignal | undefined
  readonly openEngine: (options: {
    readonly folder: string
    readonly verifiedAtOpenBytes: number
  }) => Promise<ReplaceableEngine>
}

/**
 * Migrates row format 2 and WAL format 1 to the current formats; a no-op for any other data. The
 * caller must hold the directory lock.
 *
 * All data is first converted and synced next to the old data. The database, snapshots and segments
 * are then each replaced by a rename. The old release can open the directory until the first
 * rename, and rejects it afterwards. Each part records its own format, so an interrupted migration
 * resumes on the next start. The newest segment is replaced last, so its format shows whether any
 * work remains.
 * @throws MetastoreError `no-space`, `disk-failed`, `data-corrupt`, `log-corrupt`, or the signal's
 * reason
 */
export async function migrateData(given: MigrationOptions): Promise<void> {
  const options = { ...given, logger: given.logger.with({ caller: 'member/migrations/index.ts' }) }
  const { storage, levelFolder, signal } = options
  const { fileSystem, directory } = storage
  const stagingFolder = join(directory, 'migration')
  let engine: ReplaceableEngine | undefined
  let neededBytes: number | undefined
  try {
    await fileSystem.remove(stagingFolder)
    const segments = await segmentPaths(fileSystem, join(directory, 'log'))
    const newest = segments.at(-1)
    if (newest !== undefined && !(await isFormat1Segment(fileSystem, newest))) return
    const fileBytes = await sizeOfFiles(fileSystem, directory, segments)
    if (levelFolder !== undefined) {
      neededBytes = fileBytes + (await sizeOfLevel(fileSystem, levelFolder))
      // The old database is deleted afterwards, so all its tables are verified before any is read.
      engine = await options.openEngine({
        folder: levelFolder,
        verifiedAtOpenBytes: Number.POSITIVE_INFINITY,
      })
    } else neededBytes = fileBytes
    // A crash during the very first start can leave a database without a log.
    if (newest === undefined && !isRowFormat2(engine?.get(metaRow))) return
    await migrate(options, { engine, segments, stagingFolder, neededBytes })
  } catch (error) {
    // If this fails too, the next start removes it.
    await fileSystem.remove(stagingFolder).catch(() => {})
    signal?.throwIfAborted()
    throw migrationError(error, options, neededBytes)
  } finally {
    await engine?.close()
  }
}

interface OldData {
  readonly engine: ReplaceableEngine | undefined
  readonly segments: readonly string[]
  readonly stagingFolder: string
  /** Size of the old data. The converted data is at most slightly larger. */
  readonly neededBytes: number
}

async function migrate(options: MigrationOptions, old: OldData): Promise<void> {
  const { storage, levelFolder, logger } = options
  const { fileSystem, directory } = storage
  const { engine, stagingFolder, neededBytes } = old
  logger.info('migrating data from an earlier release', { directory, neededBytes })
  const advance = progressReporter(options, neededBytes)
  const context: MigrationContext = { fileSystem, stagingFolder, logger, advance }
  if (levelFolder !== undefined) {
    // The old release's range cache, and its hard links to LevelDB's files. It re-creates both at each start.
    await fileSystem.remove(join(dirname(levelFolder), 'scratch'))
    await fileSystem.remove(join(levelFolder, 'held'))
  }
  await fileSystem.makeDirectory(stagingFolder)
  const segments = await stageLog(old.segments, context)
  const snapshots = await stageSnapshots(join(directory, 'snapshots'), context)
  const rows = engine && (await stageRows(engine, context))
  options.signal?.throwIfAborted()

  logger.info('switching to the migrated data')
  if (rows !== undefined) await engine?.replaceBy(rows)
  for (const { staged, target } of [...snapshots, ...segments]) {
    await fileSystem.rename(staged, target)
    await fileSystem.syncDirectory(dirname(target))
  }
  await fileSystem.remove(stagingFolder)
  logger.info('migrated data', { snapshots: snapshots.length, segments: segments.length })
}

function progressReporter(
  { logger, signal }: MigrationOptions,
  totalBytes: number,
): (bytes: number) => void {
  let readBytes = 0
  let reportedBytes = 0
  return (bytes) => {
    signal?.throwIfAborted()
    readBytes += bytes
    if (readBytes - reportedBytes < progressBytes) return
    reportedBytes = readBytes
    logger.info('migration progress', { readBytes, totalBytes })
  }
}

async function sizeOfFiles(
  fileSystem: FileSystem,
  directory: string,
  segments: readonly string[],
): Promise<number> {
  const folder = join(directory, 'snapshots')
  const snapshots = (await fileSystem.list(folder)).filter((name) => name.endsWith('.snapshot'))
  return sizeOf(fileSystem, [...segments, ...snapshots.map((name) => join(folder, name))])
}

/** Measured before the database is opened, because that can already fail on a full disk. */
async function sizeOfLevel(fileSystem: FileSystem, folder: string): Promise<number> {
  let bytes = 0
  for (const name of await fileSystem.list(folder)) {
    const path = join(folder, name)
    if (/^state-\d+$/.test(name)) bytes += await sizeOfLevel(fileSystem, path)
    else if (/^\d+\.(ldb|log)$/.test(name)) bytes += await sizeOf(fileSystem, [path])
  }
  return bytes
}

async function sizeOf(fileSystem: FileSystem, paths: readonly string[]): Promise<number> {
  let bytes = 0
  for (const path of paths) bytes += await readingFile(fileSystem, path, (file) => file.size())
  return bytes
}

function migrationError(
  cause: unknown,
  { storage, levelFolder }: MigrationOptions,
  neededBytes: number | undefined,
): MetastoreError {
  const places = new Set([
    dirname(levelFolder ?? join(storage.directory, 'log')),
    storage.directory,
  ])
  const failed = `cannot migrate the data in ${[...places].join(' and ')}`
  if (isNoSpace(cause)) {
    const needed =
      neededBytes === undefined ? 'some space' : `about ${Math.ceil(neededBytes / mebibyte)} MiB`
    const message = `${failed}: the disk is full. No data was lost; free ${needed} and start again`
    return new MetastoreError('no-space', message, { cause })
  }
  if (cause instanceof MetastoreError) return cause
  return new MetastoreError('disk-failed', `${failed}: ${messageOf(cause)}`, { cause })
}
