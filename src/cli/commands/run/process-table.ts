// Lists processes from Linux's /proc, and elsewhere with ps. On Windows, none is found.

import { execFileSync } from 'node:child_process'
import { readlinkSync } from 'node:fs'
import { listProcessIds, readProcessFile } from '../../../system/proc-files.js'

export interface ProcessStatus {
  readonly pid: number
  readonly parent: number
  /** Tells a process from a later one with the same ID. */
  readonly startTime: string
}

/** Leaves out processes that have exited, even if nobody has collected their exit codes. */
export function listProcesses(): ProcessStatus[] {
  try {
    if (process.platform === 'win32') return []
    return process.platform === 'linux' ? listFromProc() : listFromPs()
  } catch {
    return []
  }
}

/** Whether its terminal sends a process the signals of Ctrl-C and the like. Needs Linux. */
export function isForeground(pid: number): boolean {
  const [state, , group, , , foregroundGroup] = statFields(pid)
  return state !== undefined && group === foregroundGroup
}

function listFromProc(): ProcessStatus[] {
  // The /proc of another PID namespace has IDs that mean other processes here.
  if (readlinkSync('/proc/self') !== `${process.pid}`) return []
  return listProcessIds().flatMap((pid) => {
    const fields = statFields(pid)
    const [state = 'Z', parent] = fields
    return state === 'Z' ? [] : { pid, parent: Number(parent), startTime: fields[19] ?? '' }
  })
}

function statFields(pid: number): string[] {
  const text = readProcessFile(pid, 'stat')
  // The fields follow the program's name, which can contain anything.
  return text?.slice(text.lastIndexOf(')') + 2).split(' ') ?? []
}

function listFromPs(): ProcessStatus[] {
  const columns = ['pid=', 'ppid=', 'state=', 'lstart='].flatMap((column) => ['-o', column])
  const listing = execFileSync('/bin/ps', ['-A', ...columns], {
    encoding: 'latin1',
    maxBuffer: 2 ** 26,
  })
  return [...listing.matchAll(/^ *(\d+) +(\d+) +[^Z ]\S* +(.+)$/gm)].map(
    ([, pid, parent, startTime = '']) => ({ pid: Number(pid), parent: Number(parent), startTime }),
  )
}
