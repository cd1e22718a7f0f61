import { rmSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { atExit } from './at-exit.js'

export interface TemporaryFolder extends AsyncDisposable {
  readonly path: string
  /** Deletes the folder and its contents. Idempotent. */
  remove(): Promise<void>
}

/**
 * Creates an empty folder in `parent`, prefixed with `metastore-` and `purpose`. It is deleted on
 * process exit at the latest.
 */
export async function temporaryFolder(
  purpose: string,
  parent = tmpdir(),
): Promise<TemporaryFolder> {
  const path = await mkdtemp(join(parent, `metastore-${purpose}-`))
  const how = { recursive: true, force: true, maxRetries: 10 }
  const cancelAtExit = atExit(() => rmSync(path, how))
  const remove = async () => {
    await rm(path, how)
    cancelAtExit()
  }
  return { path, remove, [Symbol.asyncDispose]: remove }
}
