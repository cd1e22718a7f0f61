// Builds `dist` unless it is newer than all of its inputs. Plain JavaScript, so that it runs before `npm ci` too.
import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')

/** Includes folders, whose mtime changes when a file is added or removed. */
function newestInputMs() {
  const paths = ['package.json', 'package-lock.json', 'scripts/build.ts']
  for (const folder of ['src', 'scripts/build']) {
    const names = readdirSync(join(root, folder), { recursive: true })
    paths.push(folder, ...names.map((name) => join(folder, name)))
  }
  return Math.max(...paths.map(modifiedMs))
}

function modifiedMs(path) {
  return statSync(join(root, path), { throwIfNoEntry: false })?.mtimeMs ?? 0
}

if (!existsSync(join(root, 'node_modules', 'tsx'))) {
  console.error('Dependencies are not installed: run "npm ci" first.')
  process.exit(1)
}
if (newestInputMs() > modifiedMs('dist/built')) {
  console.error('building …')
  const args = ['--import', 'tsx', 'scripts/build.ts']
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' })
  if (status !== 0) process.exit(status ?? 1)
}
