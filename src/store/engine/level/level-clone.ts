import { copyFile, link, mkdir, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { inheritOwner } from '../../../base/disk/inherit-owner.js'
import { type LevelDatabase, liveTableSizes } from './level-database.js'

const storedPattern = /^(CURRENT|MANIFEST-\d+|\d+\.(log|ldb|sst))$/

/**
 * Clones an open database that no longer receives writes, mostly with hard links. After a failed
 * write, LevelDB must be reopened, and opening a clone lets the original serve reads meanwhile.
 *
 * Tables that are not in use are normally the large remains of a failed compaction. If the write to
 * the manifest is what failed, it may name them, and the clone opens only `withUnused` tables.
 * Rejects if a background compaction changes the original.
 */
export async function cloneDatabase(
  database: LevelDatabase,
  to: string,
  withUnused: boolean,
): Promise<void> {
  const from = database.location
  const manifests = await manifestSizes(from)
  const liveTables = liveTableSizes(database)
  await mkdir(to, { mode: 0o700 })
  for (const name of await readdir(from)) {
    if (!storedPattern.test(name)) continue
    const copy = () => copyFile(join(from, name), join(to, name))
    const isTable = /\.(ldb|sst)$/.test(name)
    const isUnused = isTable && !liveTables.has(Number.parseInt(name, 10))
    if (isUnused && !withUnused) continue
    // The clone may reuse the name of an unused table, so it must not share that file.
    const isShared = isTable ? !isUnused : name.endsWith('.log')
    await (isShared ? link(join(from, name), join(to, name)).catch(copy) : copy())
    await inheritOwner(join(to, name))
  }
  if ((await manifestSizes(from)) !== manifests) {
    throw new Error(`the database in ${from} changed while it was being cloned`)
  }
}

/** LevelDB appends to its manifest before it deletes any file. */
async function manifestSizes(folder: string): Promise<string> {
  const names = (await readdir(folder)).filter((name) => name.startsWith('MANIFEST-'))
  const files = await Promise.all(names.map((name) => stat(join(folder, name))))
  return files.map(({ size }) => size).join()
}
