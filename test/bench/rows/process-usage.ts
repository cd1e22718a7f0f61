import type { ChildProcess } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { setTimeout as pause } from 'node:timers/promises'

const sampleIntervalMs = 50

export interface ResidentMemory {
  readonly anonymousMib: number
  /** Pages of mapped files, which the kernel can reclaim. */
  readonly fileBackedMib: number
}

/** Returns a process's resident memory. Linux only. */
export async function residentMemory(pid: number): Promise<ResidentMemory> {
  const status = await readFile(`/proc/${pid}/status`, 'utf8')
  return { anonymousMib: mib(status, 'RssAnon'), fileBackedMib: mib(status, 'RssFile') }
}

/** Returns the highest resident memory that a process has had, in MiB. */
export async function peakResidentMib(pid: number): Promise<number> {
  return mib(await readFile(`/proc/${pid}/status`, 'utf8'), 'VmHWM')
}

function mib(status: string, field: string): number {
  const kib = new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1]
  if (kib === undefined) throw new Error(`${field} not found in the process status`)
  return Number(kib) / 1024
}

/** Returns the peak growth of a process's anonymous memory during `work`, in MiB. */
export async function memoryGrowthMib(pid: number, work: () => Promise<unknown>): Promise<number> {
  const before = (await residentMemory(pid)).anonymousMib
  let most = before
  const done = work().then(() => true)
  for (let isDone = false; !isDone;) {
    isDone = await Promise.race([done, pause(sampleIntervalMs, false)])
    most = Math.max(most, (await residentMemory(pid)).anonymousMib)
  }
  return most - before
}

/** Samples a process's anonymous memory until it exits, and returns the peak in MiB. */
export async function peakMemoryMib(child: ChildProcess): Promise<number> {
  let most = 0
  while (child.pid !== undefined && child.exitCode === null && child.signalCode === null) {
    // The process can exit between the check and the read.
    const memory = await residentMemory(child.pid).catch(() => undefined)
    most = Math.max(most, memory?.anonymousMib ?? 0)
    await pause(sampleIntervalMs)
  }
  return most
}
