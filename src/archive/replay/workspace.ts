import { mkdtemp } from 'node:fs/promises'
import { join } from 'node:path'
import { type FileSystem, systemFileSystem as files } from '../../base/disk/file-system.js'
import { type Engine, LevelEngine } from '../../store/engine/index.js'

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

/** Runs `work` with a LevelDB engine in an empty directory, which the caller removes. */
export async function withWorkspace<T>(
  directory: string,
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const engine = await LevelEngine.open({ folder: join(directory, 'level') })
  try {
    return await work({ engine, files, directory })
  } finally {
    // The rows are discarded, so a failure to flush them must not hide the result.
    await engine.close().catch(() => {})
  }
}
