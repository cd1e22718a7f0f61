import { readCatalogue } from '../../../archive/format/index.js'
import { endNotice, timeAfterEnd } from '../../../archive/replay/index.js'
import { openTarget, type Target } from '../../../archive/target/index.js'
import { escapeControls } from '../../../base/encoding/quoting.js'
import { messageOf } from '../../../base/errors/errors.js'
import { parsePointInTime } from '../../../base/time/point-in-time.js'
import {
  damagedBaseWarnings,
  newerSnapshotWarnings,
  type RestoredArchive,
  recordsTimeWarnings,
  restoreFromArchive,
} from '../../../extras/backup/restore/restore-archive.js'
import { planWithin } from '../../../extras/backup/restore/restore-point.js'
import { recordsPathOf } from '../../../topics/backup/index.js'
import { pointOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal } from '../shared/client-flags.js'
import { archivePointOf } from './open-archive.js'
import type { RestoreReport, RestoreRequest } from './restore-report.js'

const yearMs = 366 * 24 * 3_600_000

const dateOf = (timeMs: number) => new Date(timeMs).toISOString()

/** Runs `metastore snapshot restore --from`. */
export async function restoreArchive(
  command: Subcommand<'snapshot restore'>,
  request: RestoreRequest,
  process: CommandProcess,
): Promise<RestoreReport> {
  const { flags } = command
  const point = archivePointOf(pointOf(command, 'to'))
  const text = flags.to ?? ''
  const target = await openTarget(flags.from ?? '', { keyFile: request.keyFile })
  try {
    const restored = await restoreFromArchive({
      ...request,
      target,
      point,
      relativeText: point.kind === 'time' && isRelative(text, point.timeMs) ? text : undefined,
      timeline: flags.timeline,
      signal: stopSignal(process),
      onProgress: (step, done, total) => request.progress.showBar(step, done, total),
    })
    const warnings = [...warningsOf(restored, target), ...restored.warnings]
    await restored.planned.finish?.().catch((error: unknown) => {
      warnings.push(`another restore of this member may reuse this point: ${messageOf(error)}`)
    })
    return { ...restored, ...describe(restored, target), warnings }
  } finally {
    target.close()
  }
}

/** Returns where a replay would stop at the latest, without recording a point for other members. */
export async function plannedEnd(
  command: Subcommand<'snapshot restore'>,
  keyFile: string | undefined,
): Promise<{ readonly revision: number }> {
  const { from = '', timeline } = command.flags
  const point = archivePointOf(pointOf(command, 'to'))
  const target = await openTarget(from, { keyFile })
  try {
    const { through } = planWithin(
      await readCatalogue(target),
      { target, point, timeline },
      Date.now(),
    )
    return point.kind === 'revision' ? point : through
  } finally {
    target.close()
  }
}

function isRelative(text: string, timeMs: number): boolean {
  try {
    const later = parsePointInTime(text, Date.now() + yearMs)
    return !('timeMs' in later) || later.timeMs !== timeMs
  } catch {
    return true
  }
}

function describe({ replayed, planned }: RestoredArchive, target: Target) {
  const { revision, timeMs, timeline, base } = replayed
  const { choice, isFollowed } = planned
  const time = timeMs > 0 ? dateOf(timeMs) : undefined
  const lines = [
    `replayed timeline ${timeline} to revision ${revision}${time ? ` of ${time}` : ''}`,
  ]
  const chosen = choice && { chosenBy: choice.chosenBy, chosenAt: dateOf(choice.chosenAtMs) }
  if (chosen !== undefined) {
    lines.push(
      isFollowed
        ? `followed the point that member ${escapeControls(chosen.chosenBy)} chose at ${chosen.chosenAt}`
        : 'recorded this point in the archive; the other members follow it if restored within an hour',
    )
  }
  const snapshot = target.locate(base.snapshot)
  const fields = { timeline, restoredRevision: revision, restoredTime: time, snapshot, ...chosen }
  return { lines, fields, recordsPath: recordsPathOf(snapshot) }
}

function warningsOf(restored: RestoredArchive, target: Target): string[] {
  const { replayed, planned } = restored
  const { revision, plan } = replayed
  const warnings = [...damagedBaseWarnings(restored), ...recordsTimeWarnings(restored)]
  const notice = endNotice(plan)
  if (notice !== undefined) warnings.push(notice)
  else if (plan.point.kind !== 'latest') return warnings
  const { end } = plan.timeline
  if (planned.isFollowed && end.revision > revision) {
    warnings.push(
      `the archive has grown to revision ${end.revision} since; to include that, restore every member with a new --initial-cluster-token`,
    )
  }
  return [...warnings, ...newerSnapshotWarnings(restored, target, timeAfterEnd(plan))]
}
