import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { type FileSystem, systemFileSystem as files } from '../../base/disk/file-system.js'
import { type Engine, LevelEngine } from '../../store/engine/index.js'
import { SpillingEngine } from './spilling-engine.js'

const maxMemoryBytes = 32 * 1024 * 1024
/** Rows that wait for LevelDB. Nobody waits for a commit here, so more would only use memory. */
const maxOverlayBytes = 8 * 1024 * 1024

/** Where a replay keeps its data. */
export interface Workspace {
  /** Must be empty. */
  readonly engine: Engine
  readonly files: FileSystem
  /** Must exist. The base snapshot is copied here. */
  readonly directory: string
}

/** Runs `work` in a new folder under `parent`, and removes the folder afterwards. */
export async function withTemporaryWorkspace<T>(
  parent: string,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(parent, 'metastore-replay-'))
  return withWorkspace(directory, work).finally(() => files.remove(directory))
}

/** Runs `work` with an engine that spills to an empty directory, which the caller removes. */
export async function withWorkspace<T>(
  directory: string,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const disk = await LevelEngine.open({ folder: join(directory, 'level'), maxOverlayBytes })
  const engine = new SpillingEngine(disk, maxMemoryBytes)
  try {
    return await work({ engine, files, directory })
  } finally {
    // The rows are discarded, so a failure to flush them must not hide the result.
    await engine.close().catch(() => {})
  }
}
