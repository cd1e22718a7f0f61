// Reads how far a restarted member's partitions are archived. An append changes no key, so only this shows their age.

import { RecordReader } from '../../../archive/format/index.js'
import type { Target } from '../../../archive/target/index.js'
import { abortable, CancelSource, toAbortSignal } from '../../../base/async/cancel-signal.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { withDeadline } from '../../../base/time/clock.js'
import type { Startup } from '../../../member/startup.js'
import type { ArchivedEnds } from '../../../topics/controller/index.js'

/** Only topics wait for this, and only if the backup has just responded. */
const timeoutMs = 10_000

/**
 * Never rejects. The result is empty if the backup fails or is slow.
 * @param usedMs is when the disk was last known to be in use. It has what was archived earlier.
 */
export async function readArchivedEnds(
  { environment: { clock, logger }, cleanup }: Pick<Startup, 'environment' | 'cleanup'>,
  target: Target,
  timeline: string,
  usedMs: number,
): Promise<ArchivedEnds> {
  const closing = new CancelSource()
  cleanup.defer(() => closing.abort(new MetastoreError('server-stopped')))
  try {
    const { cursors } = await withDeadline({ clock, timeoutMs, signal: closing }, (signal) =>
      abortable(new RecordReader(target, toAbortSignal(signal)).tip(timeline, usedMs), signal),
    )
    return cursors
  } catch (error) {
    if (!closing.aborted) logger.warn('cannot compare the topic records with the backup', { error })
    return new Map()
  }
}
