import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { type Random, SystemRandom } from '../../../src/base/random.js'
import { restoredPosition } from '../../../src/consensus/driver/index.js'
import { ReplaceableLevelEngine } from '../../../src/store/engine/index.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { patch } from '../check/patch.js'
import type { MachineDisk } from '../world/environment.js'
import { dataDirectory } from '../world/machine.js'

/** Runs a restore, which uses the real disk and randomness, and copies the result to a simulated disk. */
export async function restoreOnto<T>(
  disk: MachineDisk,
  below: Random['below'],
  restore: (dataDirectory: string) => Promise<T>,
): Promise<T> {
  await using folder = await temporaryFolder('drill')
  const undo = patch<Random['below']>(SystemRandom.prototype, 'below', () => below)
  const restored = await restore(folder.path).finally(undo)
  const names = readdirSync(folder.path, { recursive: true, encoding: 'utf8' }).sort()
  const files = new Map<string, Buffer | 'directory'>([['/data', 'directory']])
  for (const name of ['', ...names.filter((each) => !each.startsWith('level/'))]) {
    const path = join(folder.path, name)
    const contents = statSync(path).isDirectory() ? 'directory' : readFileSync(path)
    files.set(join(dataDirectory, name), contents)
  }
  disk.restore('/data', files)
  if (names.includes('level')) await copyRows(join(folder.path, 'level'), disk)
  return restored
}

async function copyRows(folder: string, disk: MachineDisk): Promise<void> {
  const engine = await ReplaceableLevelEngine.open({ folder })
  const view = engine.view()
  const scan = view.scan({ gte: '', lt: undefined })
  for (let rows = await scan.next(1000); rows.length > 0; rows = await scan.next(1000)) {
    for (const { key, value } of rows) disk.engine.rows.set(key, Buffer.from(value))
  }
  disk.engine.position = restoredPosition.index
  view.close()
  await engine.close()
}
