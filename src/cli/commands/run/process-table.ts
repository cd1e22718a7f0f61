// Reads Linux's /proc. Elsewhere, no process is found.

import { readdirSync, readFileSync } from 'node:fs'

export interface ProcessStatus {
  readonly pid: number
  readonly parent: number
  /** Tells a process from a later one with the same ID. */
  readonly startTime: string
  /** Whether its terminal sends it the signals of Ctrl-C and the like. */
  readonly isForeground: boolean
}

/** Returns undefined if the process has exited, even if nobody has collected its exit code. */
export function statusOf(pid: number): ProcessStatus | undefined {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The fields follow the program's name, which can contain anything.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    const [state, parent, group, , , foregroundGroup] = fields
    if (state === 'Z') return undefined
    const startTime = fields[19] ?? ''
    return { pid, parent: Number(parent), startTime, isForeground: group === foregroundGroup }
  } catch {
    return undefined
  }
}

export function isRunning({ pid, startTime }: ProcessStatus): boolean {
  return statusOf(pid)?.startTime === startTime
}

export function descendantsOf(pids: readonly number[]): ProcessStatus[] {
  const all = listPids().flatMap((pid) => statusOf(pid) ?? [])
  const family = new Set(pids)
  for (const pid of family) {
    for (const each of all) if (each.parent === pid) family.add(each.pid)
  }
  return all.filter(({ pid }) => family.has(pid) && !pids.includes(pid))
}

function listPids(): number[] {
  try {
    return readdirSync('/proc').map(Number).filter(Number.isInteger)
  } catch {
    return []
  }
}
