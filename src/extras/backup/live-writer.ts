// Asks through the archive whether a cluster still writes to it. No network connects the two.

import { readCatalogue, readCurrent, writeCurrent } from '../../archive/format/index.js'
import { isAccessFailure, isTargetUnavailable, type Target } from '../../archive/target/index.js'
import { pause } from '../../base/time/clock.js'
import type { MemberEnvironment } from '../../member/environment.js'

type Environment = Pick<MemberEnvironment, 'clock' | 'signal'>

/** A writer reads the record of the current timeline every 5 s. */
const writerResponseMs = 8000
const pollMs = 500

/** Contests the current timeline, which even an idle writer responds to. That changes no restore. */
export async function probeForWriter(
  target: Target,
  { clock, signal }: Environment,
): Promise<boolean> {
  const startMs = clock.nowMs()
  const { current, timelines } = await readCatalogue(target, signal)
  // A writer that has just stored its first base responds by creating the record.
  const isDue = current === undefined && timelines.some(({ periods }) => periods.length > 0)
  if (current?.timeline === undefined && !isDue) return false
  // The writer reads the catalogue too, before it responds.
  const patienceMs = writerResponseMs + 2 * (clock.nowMs() - startMs)
  if (current !== undefined) await writeCurrent(target, { ...current, isContested: true }, signal)
  const endMs = clock.nowMs() + patienceMs
  while (clock.nowMs() < endMs) {
    await pause(clock, pollMs, signal)
    const record = await readCurrent(target, signal)
    if (isDue ? record !== undefined : !record?.isContested) return true
  }
  // The mark stays: another run would take its removal for a writer's response.
  return false
}

/**
 * Returns false if the target rejects the question, as a read-only one does.
 * @throws `backup-unreachable` or `backup-key`
 */
export function probeIfWritable(target: Target, environment: Environment): Promise<boolean> {
  return probeForWriter(target, environment).catch((error: unknown) => {
    if (!isAccessFailure(error) || isTargetUnavailable(error)) throw error
    return false
  })
}
