// Makes a running cluster's timeline the current one, on an operator's word.

import {
  type CurrentRecord,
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
 * Offers the record of the current timeline, and returns the timeline whose writer takes it.
 * Until one does, restores choose as they did before, even if this process is killed.
 * A dry run only reads the archive, and returns undefined.
 * @throws `backup-not-found`, `backup-failed`, or an error of the target
 */
export async function chooseRunningTimeline(
  target: Target,
  clock: Clock,
  { signal, isDryRun }: { readonly signal?: AbortSignal; readonly isDryRun?: boolean } = {},
): Promise<Timeline | undefined> {
  const { timelines } = await readCatalogue(target, signal)
  if (timelines.length === 0) {
    throw new MetastoreError('backup-not-found', `${target.locate()} has no continuous backup`)
  }
  if (isDryRun) return undefined
  const deadlineMs = clock.nowMs() + waitMs
  const before = (await readCurrent(target, signal)) ?? { passedOver: [] }
  let record: CurrentRecord | undefined = { ...before, handover: 'open' }
  try {
    await writeCurrent(target, record)
    while (record?.handover === 'open' && clock.nowMs() < deadlineMs && !signal?.aborted) {
      await pause(clock, pollMs, signal)
      record = await readCurrent(target)
    }
  } finally {
    // A writer may still have responded.
    if (record?.handover !== undefined) record = await readCurrent(target)
    if (record?.handover !== undefined)
      await writeCurrent(target, { ...record, handover: undefined })
  }
  if (record?.handover === 'open') {
    const message = `no running cluster has taken over ${target.locate()}, so nothing has changed; start the cluster, and try again`
    throw new MetastoreError('backup-failed', message)
  }
  const [chosen, ...others] = latestTimelines(await readCatalogue(target, signal))
  const isTaken = record?.timeline !== undefined && record.handover === undefined
  if (isTaken && chosen !== undefined && others.length === 0) return chosen
  const message = `${target.locate()} has a timeline that the cluster had not reported; stop any other cluster that writes there, read the status, and try again`
  throw new MetastoreError('backup-failed', message)
}
