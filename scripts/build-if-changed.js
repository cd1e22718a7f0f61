// Builds `dist` unless it is newer than all of its inputs. Plain JavaScript, so that it runs before `npm ci` too.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { newestModifiedMs } from './build/modified.js'

const root = join(import.meta.dirname, '..')
const inputs = ['package.json', 'package-lock.json', 'scripts/build.ts', 'scripts/build', 'src']

if (!existsSync(join(root, 'node_modules', 'tsx'))) {
  console.error('Dependencies are not installed: run "npm ci" first.')
  process.exit(1)
}
const changedMs = newestModifiedMs(...inputs.map((path) => join(root, path)))
if (changedMs > newestModifiedMs(join(root, 'dist', 'built'))) {
  console.error('building …')
  const args = ['--import', 'tsx', 'scripts/build.ts']
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}
