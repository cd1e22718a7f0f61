import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { onTestFinished } from 'vitest'
import {
  asArchive,
  generateBackupKey,
  openRawTarget,
} from '../../../../src/archive/target/index.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

export const [oldKey, newKey] = [await generateBackupKey(), await generateBackupKey()]

/** An empty directory, which each member opens with a key file of its own. */
export async function createSite() {
  const folder = await temporaryFolder('encryption')
  onTestFinished(folder.remove)
  const directory = join(folder.path, 'archive')
  const raw = await openRawTarget(directory)
  let members = 0
  const open = (keys?: string, store = raw) => {
    const keyFile = join(folder.path, `${members++}.key`)
    writeFileSync(keyFile, keys ?? '')
    return Object.assign(asArchive(store, { keyFile: keys && keyFile }), { keyFile })
  }
  return { folder: folder.path, directory, raw, open }
}

/** The error code, or `ok`. */
export const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => 'ok',
    (error) => error.code ?? String(error),
  )

export function filesIn(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
  return Object.fromEntries(
    paths.map((path) => [relative(directory, path), readFileSync(path, 'latin1')]),
  )
}
