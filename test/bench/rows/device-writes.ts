import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, statSync } from 'node:fs'

const sectorKib = 0.5
const writtenSectorsField = 6

/**
 * Syncs the file systems of `paths`, and returns how much their block devices have written so far,
 * for any process. Returns NaN for a file system without a device of its own, such as tmpfs.
 */
export function deviceWritesKib(paths: readonly string[]): number {
  execFileSync('sync', ['--file-system', ...paths])
  let sectors = 0
  for (const device of new Set(paths.map((path) => statSync(path).dev))) {
    const major = (device >>> 8) & 0xfff
    const minor = (device & 0xff) | ((device >>> 20) << 8)
    const file = `/sys/dev/block/${major}:${minor}/stat`
    if (!existsSync(file)) return Number.NaN
    sectors += Number(readFileSync(file, 'latin1').trim().split(/\s+/)[writtenSectorsField])
  }
  return sectors * sectorKib
}
