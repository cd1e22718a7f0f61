import {
  type Command,
  type RevisionInfo,
  RevisionKind,
  rollbackOf,
} from '../../../src/wire/index.js'
import type { Scenario } from '../run/scenario.js'
import { startDateMs } from '../world/environment.js'
import type { AppliedCommand } from './applied-log.js'
import { assert } from './violation.js'

/** How far a time may be from the true time, in addition to the drift of the clocks. */
const toleranceMs = 3000

/** Checks the revision info that members return against the log, each other and the true time. */
export class RevisionInfoChecker {
  /** The number of infos with a time that were checked. */
  checked = 0
  readonly #driftPerThousand: number
  /** The command that created each revision. */
  readonly #origins = new Map<number, AppliedCommand>()
  /** The first info that any member returned for each revision. */
  readonly #seen = new Map<number, { member: string; info: RevisionInfo }>()

  /** How far all clocks are ahead for a while, which no member can overrule. */
  readonly #sharedErrorMs: number

  constructor({ driftPerThousand, wrongClock }: Scenario) {
    this.#sharedErrorMs = wrongClock?.correctedAtMs === undefined ? 0 : wrongClock.offsetMs
    this.#driftPerThousand = driftPerThousand
  }

  happened(applied: AppliedCommand): void {
    if (applied.wrote) this.#origins.set(applied.revision, applied)
  }

  returned(member: string, info: RevisionInfo): void {
    const { revision, timeMs } = info
    const origin = this.#origins.get(revision)
    assert(origin !== undefined, `${member} has info for revision ${revision}, which is not logged`)
    const first = this.#seen.get(revision) ?? { member, info }
    this.#seen.set(revision, first)
    const [found, known] = [JSON.stringify(info), JSON.stringify(first.info)]
    assert(found === known, `${member} has the info ${found}, but ${first.member} had ${known}`)
    const { author = '', address = '', reason = '' } = origin.command.stamp ?? {}
    const expected = JSON.stringify({
      ...info,
      author,
      address,
      reason,
      kind: kindOf(origin.command),
    })
    assert(found === expected, `${member} has the info ${found}, expected ${expected}`)
    const aheadMs = timeMs - (startDateMs + origin.atMs)
    const early = `the time of revision ${revision} is ${aheadMs} ms in the future`
    assert(aheadMs <= this.#allowedMs(origin.atMs) + Math.max(this.#sharedErrorMs, 0), early)
    if (timeMs > 0) this.checked++
  }

  /** Checks a write that was requested at `calledMs` of simulated time in a healthy cluster. */
  checkCurrent({ revision, timeMs }: RevisionInfo, calledMs: number): void {
    const behindMs = startDateMs + calledMs - timeMs
    const late = `the time of revision ${revision} is ${behindMs} ms in the past`
    assert(behindMs <= this.#allowedMs(calledMs), late)
  }

  /** Checks the revision that a member resolved `atMs` of simulated time to. */
  checkResolved(member: string, atMs: number, revision: number): void {
    const allowedMs = this.#allowedMs(atMs)
    const wrong = `${member} resolved ${atMs} ms to revision ${revision}`
    const [found, next] = [this.#origins.get(revision), this.#origins.get(revision + 1)]
    // A command can be applied long after it was proposed, but never before.
    assert(next === undefined || next.atMs >= atMs - allowedMs, `${wrong}, which is too old`)
    const stampMs = (found?.command.stamp?.timeMs ?? 0) - startDateMs
    const isWrongStamp = found !== undefined && stampMs > found.atMs + allowedMs
    assert(!isWrongStamp, `${wrong}, which was dated by a wrong clock`)
    assert(stampMs <= atMs + allowedMs, `${wrong}, which is too new`)
  }

  /** Time goes backwards only at a revision that reports a clock glitch. */
  checkOrder(): void {
    let latestMs = 0
    let previous = 0
    for (const [revision, { info }] of [...this.#seen].sort(([left], [right]) => left - right)) {
      if (info.kind === RevisionKind.UNKNOWN) continue
      while (previous < revision) {
        if (this.#origins.get(++previous)?.command.stamp?.glitch) latestMs = 0
      }
      assert(info.timeMs >= latestMs, `time goes backwards at revision ${revision}`)
      latestMs = info.timeMs
    }
  }

  #allowedMs(atMs: number): number {
    return toleranceMs + (atMs * this.#driftPerThousand) / 1000
  }
}

function kindOf(command: Command): RevisionInfo['kind'] {
  const { stamp, header, leaseRevoke } = command
  if (stamp === undefined) return RevisionKind.UNKNOWN
  if (rollbackOf(command)) return RevisionKind.ROLLBACK
  if (leaseRevoke !== undefined) {
    return header?.expiredGrant ? RevisionKind.LEASE_EXPIRY : RevisionKind.LEASE_REVOKE
  }
  if (stamp.isImport) return RevisionKind.IMPORT
  return header?.allRights ? RevisionKind.PROGRAM : RevisionKind.CLIENT
}
