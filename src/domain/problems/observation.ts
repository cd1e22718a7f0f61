import { toHexId } from '../../base/ids.js'
import type { ArchiveReport } from './archive-summary.js'
import type { ReportedProblem } from './kinds.js'

/** What an observer, a client or a member, has learned about one member. */
export interface Observation {
  readonly member: { readonly id: bigint; readonly name: string; readonly isLearner: boolean }
  /** Undefined if the member did not respond to the observer. */
  readonly status?: ObservedStatus | undefined
  /** Why it did not. */
  readonly error?: string
  /** Undefined for etcd. A peer may have relayed them. */
  readonly details?: ObservedDetails | undefined
  /** Why the member returned its status but not its details. */
  readonly detailsError?: string
}

/** The part of Maintenance.Status that is judged. */
interface ObservedStatus {
  readonly header?: { readonly revision: number } | undefined
  readonly leader: bigint
  readonly raftIndex: number
  readonly raftAppliedIndex: number
  readonly errors: readonly string[]
  readonly dbSize: number
  readonly dbSizeQuota: number
}

/** The part of the MemberStatus message that is judged. */
export interface ObservedDetails {
  readonly status?: ObservedStatus | undefined
  readonly certificates: readonly ObservedCertificate[]
  readonly backups?:
    | {
        readonly failing: boolean
        readonly overdue?: boolean | undefined
        readonly omitsRecords?: boolean | undefined
      }
    | undefined
  readonly archive?: Omit<ArchiveReport, 'appliedIndex' | 'name' | 'hasLeader'> | undefined
  readonly problems?: { readonly findings: readonly ReportedProblem[] } | undefined
  readonly version?: string | undefined
  readonly hasMemoryAlarm?: boolean | undefined
  readonly recovery?: { readonly awaited: readonly { readonly name: string }[] } | undefined
  readonly links?: { readonly down: readonly string[] } | undefined
}

/** Unix times in seconds. */
export interface ObservedCertificate {
  readonly shownTo: string
  readonly validFrom?: number | undefined
  readonly validUntil: number
  readonly caValidFrom?: number | undefined
  readonly caValidUntil?: number | undefined
  readonly trusted?: { readonly cas: readonly ObservedCa[] } | undefined
}

/** A CA that a member trusts. */
export interface ObservedCa {
  readonly fingerprint: string
  readonly name: string
  /** Whether it issued the member's certificate. */
  readonly isIssuer: boolean
}

export function nameOf({ member }: Pick<Observation, 'member'>): string {
  return member.name || toHexId(member.id)
}

/** Falls back to the ID for a former member. */
export function nameById(observations: readonly Observation[], id: bigint): string {
  return observations.find(({ member }) => member.id === id)?.member.name || toHexId(id)
}

export function sortedByName<Each extends Observation>(observations: readonly Each[]): Each[] {
  return observations.toSorted((one, other) =>
    one.member.name.localeCompare(other.member.name, 'en', { numeric: true }),
  )
}
