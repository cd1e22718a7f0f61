// Reads Linux's /proc, where a process can vanish at any time.

import { readdirSync, readFileSync } from 'node:fs'

/** Returns no IDs on a system without /proc. */
export function listProcessIds(proc = '/proc'): number[] {
  try {
    return readdirSync(proc).map(Number).filter(Number.isInteger)
  } catch {
    return []
  }
}

/** Returns undefined if the process has exited, or the file is private to another user. */
export function readProcessFile(pid: number, name: string, proc = '/proc'): string | undefined {
  try {
    return readFileSync(`${proc}/${pid}/${name}`, 'utf8')
  } catch {
    return undefined
  }
}
