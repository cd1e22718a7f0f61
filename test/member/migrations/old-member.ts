import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { systemFileSystem } from '../../../src/base/disk/file-system.js'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { type MigrationOptions, migrateData } from '../../../src/member/migrations/index.js'
import { ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import { readTable } from '../../../src/store/mvcc/rows/row-reader.js'

export function migrateMember(
  engine: string,
  directory: string,
  changes: Partial<MigrationOptions> = {},
): Promise<void> {
  return migrateData({
    storage: { fileSystem: systemFileSystem, directory },
    levelFolder: engine === 'level' ? join(directory, 'level') : undefined,
    openEngine: (options) => ReplaceableLevelEngine.open(options),
    logger: silentLogger,
    ...changes,
  })
}

/** The paths of a member's segments or snapshots, oldest first. */
export function filesOf(directory: string, folder: 'log' | 'snapshots'): string[] {
  const names = readdirSync(join(directory, folder)).filter((name) => !name.endsWith('.tmp'))
  return names.sort().map((name) => join(directory, folder, name))
}

/** Digests of a member's segments, snapshots and rows. */
export async function digestsOf(engine: string, directory: string): Promise<string[]> {
  const parts = [...filesOf(directory, 'log'), ...filesOf(directory, 'snapshots')].map((path) =>
    readFileSync(path),
  )
  if (engine === 'level') {
    const level = await ReplaceableLevelEngine.open({ folder: join(directory, 'level') })
    const view = level.view()
    const rows = await readTable(view, '', ({ key, value }) => [key, value.toString('hex')])
    parts.push(Buffer.from(JSON.stringify(rows)))
    view.close()
    await level.close()
  }
  return parts.map((part) => createHash('sha256').update(part).digest('hex'))
}
