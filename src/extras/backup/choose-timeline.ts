// Makes a running cluster's timeline the current one, on an operator's word.

import {
  currentKey,
  latestTimelines,
  readCatalogue,
  readCurrent,
  type Timeline,
  writeCurrent,
} from '../../archive/format/index.js'
import type { Target } from '../../archive/target/index.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'

/** A writer reads the record every 5 s, and then the whole archive. */
const waitMs = 60_000
const pollMs = 500

/**
 * Deletes the record of the current timeline, and returns the timeline whose writer takes it.
 * If none does, it puts the record back, so that restores choose as they did before.
 * A dry run only reads the archive, and returns undefined.
 * @throws `backup-not-found`, `backup-failed`, or an error of the target
 */
export async function chooseRunningTimeline(
  target: Target,
  clock: Clock,
  { signal, isDryRun }: { readonly signal?: AbortSignal; readonly isDryRun?: boolean } = {},
): Promise<Timeline | undefined> {
  const { timelines, current } = await readCatalogue(target, signal)
  if (timelines.length === 0) {
    throw new MetastoreError('backup-not-found', `${target.locate()} has no continuous backup`)
  }
  if (isDryRun) return undefined
  const deadlineMs = clock.nowMs() + waitMs
  await target.delete(currentKey)
  let record: typeof current
  try {
    while (record === undefined && clock.nowMs() < deadlineMs && !signal?.aborted) {
      await pause(clock, pollMs, signal)
      record = await readCurrent(target)
    }
  } finally {
    if (record?.timeline === undefined && current?.timeline !== undefined)
      await writeCurrent(target, current)
  }
  if (record === undefined) {
    const message = `no running cluster has taken over ${target.locate()}, so nothing has changed; start the cluster, and try again`
    throw new MetastoreError('backup-failed', message)
  }
  const [chosen, ...others] = latestTimelines(await readCatalogue(target, signal))
  if (record.timeline !== undefined && chosen !== undefined && others.length === 0) return chosen
  const message = `${target.locate()} has a timeline that the cluster had not reported; stop any other cluster that writes there, read the status, and try again`
  throw new MetastoreError('backup-failed', message)
}
