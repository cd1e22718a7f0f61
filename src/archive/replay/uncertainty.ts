import { messageOf } from '../../base/errors/errors.js'
import { specOf } from '../../store/mvcc/index.js'
import { readEntries, snapshotDateMs, trustsStepBack } from '../format/index.js'
import type { Target } from '../target/index.js'
import type { Replayed } from './replay.js'
import { commandOf } from './replayer.js'

/** The changes without a revision that follow a replay, but may belong to the moment that was meant. */
interface LeftOut {
  authChanges: number
  leaseGrants: number
}

const stepBackWarning =
  'the archive begins after the chosen time, and the clock stepped back to before it later: if that step was wrong, the restored state has later writes'

/** Returns warnings if a replayed state may differ from the one at its point. */
export async function describeUncertainty(
  target: Target,
  replayed: Replayed,
  signal?: AbortSignal,
): Promise<string[]> {
  const undated = await describeUndated(target, replayed, signal)
  return trustsStepBack(replayed.plan) ? [stepBackWarning, ...undated] : undated
}

/** Warns if the users, roles or leases may differ. */
async function describeUndated(
  target: Target,
  replayed: Replayed,
  signal?: AbortSignal,
): Promise<string[]> {
  const { plan, base, revision, state } = replayed
  const { point } = plan
  if (point.kind === 'latest') return []
  const auth = `authentication is ${state.auth.isEnabled ? 'on' : 'off'} in the restored state`
  const savedMs = snapshotDateMs(base.snapshot) ?? 0
  if (point.kind === 'time' && savedMs > point.timeMs && replayed.index === base.position.index) {
    const date = new Date(savedMs).toISOString()
    return [`users, roles and leases are as of the later snapshot of ${date}; ${auth}`]
  }
  const leftOut: LeftOut = { authChanges: 0, leaseGrants: 0 }
  try {
    await countLeftOut(target, replayed, leftOut, signal)
  } catch (error) {
    signal?.throwIfAborted()
    return [
      `cannot tell whether users, roles or leases changed after revision ${revision} (${messageOf(error)}); ${auth}`,
    ]
  }
  const reason =
    point.kind === 'time'
      ? 'the archive does not record whether that was before the chosen time'
      : 'to include them, restore to a time'
  const warnings: string[] = []
  if (leftOut.authChanges > 0) {
    warnings.push(
      `left out changes to users, roles or authentication that followed revision ${revision} (${leftOut.authChanges} in all): ${reason}; ${auth}`,
    )
  }
  if (leftOut.leaseGrants > 0 && point.kind === 'time') {
    warnings.push(
      `left out leases that were granted after revision ${revision} (${leftOut.leaseGrants} in all): ${reason}`,
    )
  }
  return warnings
}

/** Reads on to the next entry with a time, or for a revision, to the next write. */
async function countLeftOut(
  target: Target,
  { plan, base, state, index, revision }: Replayed,
  leftOut: LeftOut,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { timeline, point } = plan
  // The replay has already tried a later write, which is still staged.
  if (point.kind === 'time' && state.lastTimeMs > point.timeMs) return
  const through = timeline.periods.find(({ last }) => last.index >= index)?.last ?? plan.through
  const position = { index, term: state.appliedTerm, revision, timeMs: state.lastTimeMs }
  const rest = { ...plan, point: { kind: 'latest' }, through } as const
  for await (const { entries, last } of readEntries(target, rest, { ...base, position }, signal)) {
    for (const entry of entries) {
      const command = commandOf(entry)
      if (command === undefined) continue
      const isWrite = specOf(command).revision !== undefined && last.revision > revision
      if (isWrite || (point.kind === 'time' && (command.stamp?.timeMs ?? 0) > 0)) return
      if (command.changeAuth !== undefined) leftOut.authChanges++
      if (command.leaseGrant !== undefined) leftOut.leaseGrants++
    }
  }
}
