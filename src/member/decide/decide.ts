import { abortable } from '../../base/async/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import { peerTimeouts } from '../../consensus/peers/index.js'
import { DataCopies } from '../data-directory/data-copies.js'
import { liveWriterError, restoreError } from '../errors.js'
import type { ConnectedStartup, Start } from '../startup.js'
import { requestReplacement } from './ask-peers.js'
import { checkExposure } from './check-exposure.js'
import type { Inquiry } from './inquiry.js'
import { findLostIds, planStart } from './plan-start.js'
import { directoryOf } from './read-disk.js'
import { awaitResponses, copyOriginOf, reject, type StartPlan, type Wait } from './start-plan.js'

export const pollIntervalMs = 100
/** Time for the others to collect this member's offer, and so to fail for the same reason. */
const lingerMs = 10 * pollIntervalMs

const probing: Wait = {
  kind: 'wait',
  reason: 'checking that no running member writes to the backup',
  missing: [],
  closesClientPorts: true,
}

type OnProbe = (wait: Wait) => void

/**
 * Plans the start with the latest facts, until the plan is no longer to wait.
 * @param onWait is awaited before each wait
 * @param onProbe is told that the member begins to look for a live writer of its backup
 * @throws the error of a rejection; `data-directory-unusable` if joining takes too long
 */
export async function decide(
  startup: ConnectedStartup,
  inquiry: Inquiry,
  onWait: (wait: Wait) => Promise<unknown>,
  onProbe: OnProbe,
): Promise<Start> {
  const { clock, signal } = startup.environment
  const { requestTimeoutMs } = peerTimeouts(startup.configuration.electionTimeoutMs)
  let joiningSinceMs = clock.nowMs()
  for (; ; await inquiry.next()) {
    signal?.throwIfAborted()
    const planned = await planAndRemember(startup, inquiry, onProbe)
    checkExposure(startup, inquiry.facts, planned)
    const isRequest = 'peers' in planned
    const plan = isRequest ? await requestReplacement(startup, planned, inquiry.limitsFor) : planned
    signal?.throwIfAborted()
    if (plan.kind === 'reject') {
      const isAwaited = [...inquiry.facts.peers.values()].some(({ kind }) => kind === 'empty')
      if (isAwaited) await pause(clock, lingerMs, signal)
      throw plan.error
    }
    if (plan.kind !== 'wait') return plan
    await onWait(plan)
    const { reason, missing, hint, expires } = plan
    const nowMs = clock.nowMs()
    if (!expires && plan !== awaitResponses) joiningSinceMs = nowMs
    const allowedMs = 2 * requestTimeoutMs + (isRequest ? planned.silentMs : 0)
    if (expires && nowMs - joiningSinceMs >= allowedMs && !inquiry.mayBeSlow) {
      const message = `${reason}: ${[...missing, hint].join('; ')}`
      throw new MetastoreError('data-directory-unusable', message)
    }
  }
}

async function planWithLatestArchive(
  { configuration, environment: { logger, signal } }: ConnectedStartup,
  inquiry: Inquiry,
  onProbe: OnProbe,
): Promise<StartPlan> {
  const first = planStart(inquiry.facts)
  const isRestore = first.kind === 'restore'
  if (!configuration.restoreIfEmpty || (!isRestore && first.kind !== 'create')) return first
  // Names and addresses do not tell a lost disk from a second cluster with the same flags.
  if (isRestore) {
    logger.info(probing.reason)
    onProbe(probing)
  }
  const hasLiveWriter = isRestore && (await abortable(inquiry.hasLiveWriter(), signal))
  // A member may have archived more between the last read and its loss.
  await abortable(inquiry.readArchive(), signal)
  const plan = planStart(inquiry.facts)
  if (plan.kind !== 'restore') return plan
  if (!isRestore) return awaitResponses
  return hasLiveWriter ? reject(restoreError(liveWriterError())) : plan
}

async function planAndRemember(
  startup: ConnectedStartup,
  inquiry: Inquiry,
  onProbe: OnProbe,
): Promise<StartPlan> {
  const { markers } = startup
  const plan = await planWithLatestArchive(startup, inquiry, onProbe)
  const { facts } = inquiry
  const location = directoryOf(startup)
  if (facts.disk.kind === 'empty' || facts.disk.kind === 'lost') {
    for (const id of findLostIds(facts)) await markers.write('data-lost', id)
  } else if (plan.kind === 'replace' && location !== undefined) {
    // A replacement removes the old member, so this comes first.
    await new DataCopies(location).requireRoom(copyOriginOf(plan, facts))
  }
  return plan
}
