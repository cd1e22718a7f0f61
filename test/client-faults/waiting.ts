import { setTimeout as sleep } from 'node:timers/promises'

export async function eventually(limitMs: number, holds: () => boolean | Promise<boolean>) {
  const deadlineMs = performance.now() + limitMs
  while (!(await holds())) {
    if (performance.now() > deadlineMs) return false
    await sleep(100)
  }
  return true
}

export function isWithin(limitMs: number, work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => true), sleep(limitMs, false, { ref: false })])
}
