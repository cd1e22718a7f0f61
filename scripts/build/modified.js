// Plain JavaScript, because build-if-changed.js runs before `npm ci` too.
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The newest mtime of these files and folders, recursively, or 0 if none exists. Folders count too,
 * because their mtime changes when a file is added or removed.
 */
export function newestModifiedMs(...paths) {
  let newest = 0
  for (const path of paths) {
    const stats = statSync(path, { throwIfNoEntry: false })
    const inside = stats?.isDirectory() ? readdirSync(path).map((name) => join(path, name)) : []
    newest = Math.max(newest, stats?.mtimeMs ?? 0, newestModifiedMs(...inside))
  }
  return newest
}
