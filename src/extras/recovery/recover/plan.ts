// A recovery plan, and the phrases that it is made of.

import {
  type Abandonment,
  describePosition,
  type History,
  newUrlOf,
  type Position,
} from '../../../archive/format/index.js'
import { shellWord } from '../../../base/encoding/quoting.js'
import { advise } from '../../../domain/remedies/advise.js'
import type { AuthContents } from '../../../store/mvcc/index.js'
import { hasWritesOf } from '../ancestry/compare.js'
import type { AccessChanges } from './access-changes.js'
import { copiesOf, openClaim } from './copies.js'
import type { NamedSource, RecoveryFacts, SourceKind } from './facts.js'
import type { Losses } from './plan-losses.js'

interface Explained {
  readonly reason: string
  readonly givesUp: readonly string[]
  /** What the operator can do instead, or must do first. */
  readonly next: readonly string[]
}

export interface SeedPlan extends Explained {
  readonly action: 'seed'
  readonly source: SourceKind
  readonly position: Position
  /** Whether an earlier run has restored the source already. */
  readonly isRestored?: boolean
  /** Unset when a starting member repeats the plan: it never gives up a write, so it cannot widen access. */
  readonly access?: AccessReport
  /** The newest users and roles, which replace the source's. It has password hashes. */
  readonly keptAccess?: AuthContents
  /** Unset when a starting member repeats the plan. */
  readonly losses?: Losses
}

/** How access differs from the newest state that could be read. It has only names, and can be printed. */
export interface AccessReport {
  /** Undefined if nothing newer than the source could be read. */
  readonly comparedWith: string | undefined
  /** Undefined if there is no comparison, or if the newest access is kept. */
  readonly changes?: AccessChanges | undefined
  /** The users of the source that the newest access lacks. */
  readonly droppedUsers?: readonly string[] | undefined
  /** The copies that may be newer still. */
  readonly unread: readonly string[]
  readonly notes: readonly string[]
}

export interface JoinPlan extends Explained {
  readonly action: 'join'
  readonly peerUrls: readonly string[]
  readonly clusterId: bigint
  /** False while the cluster's first member has yet to serve. */
  readonly isRunning: boolean
  readonly losses: Losses
}

type Refusal = 'begin-elsewhere' | 'choose' | 'reject'
/** What the member does when it is started as it is. */
type NextStart = 'restart' | 'seed' | 'wait'

export type RecoveryPlan =
  | SeedPlan
  | JoinPlan
  | (Explained & { readonly action: 'nothing'; readonly start: NextStart })
  | (Explained & { readonly action: Refusal })

export function stop(action: Refusal, reason: string, next: readonly string[]): RecoveryPlan {
  return { action, reason, givesUp: [], next }
}

export function nothing(
  start: NextStart,
  reason: string,
  next: readonly string[] = [],
): RecoveryPlan {
  return { action: 'nothing', start, reason, givesUp: [], next }
}

/** Names the best source that needs no other machine. */
export function fallbackCommand({ local, backup, command }: RecoveryFacts): string {
  const isLocal =
    local.kind === 'data' && (backup?.kind !== 'data' || hasWritesOf(local.history, backup.history))
  return `${command} --from ${isLocal ? 'local' : backup ? 'backup' : 'FILE'}`
}

export function choices(facts: RecoveryFacts): string[] {
  const { command, backup } = facts
  const copies = copiesOf(facts)
  // This member has since moved, so its name no longer leads to that data.
  const former = copies.filter(({ offer }) => offer?.name === facts.name)
  const lines = copies
    .filter((copy) => !former.includes(copy))
    .map(({ kind, label }) =>
      kind === 'peer' || kind === 'offer'
        ? advise('keep-peer-data', { label })
        : `to keep ${label}: ${command} --from ${kind}`,
    )
  for (const { id, end } of backup?.candidates ?? [])
    lines.push(
      `to keep the backup's timeline up to ${describePosition(end)}: ${command} --from backup --timeline ${id}`,
    )
  if (backup?.snapshot)
    lines.push(
      `to restore the newest snapshot: ${command} --from ${shellWord(backup.snapshot.location)}`,
    )
  if (lines.length === 0)
    lines.push('to restore a snapshot file or another backup, name it with --from')
  return [
    ...lines,
    ...former.map(
      ({ offer }) =>
        `if this member's data from ${offer?.peerUrls.join(', ')} still exists, run where it is: metastore recover --from local`,
    ),
  ]
}

export function keyFlag({ keyFile }: RecoveryFacts): string {
  return keyFile === undefined ? '' : ` --backup-key-file ${shellWord(keyFile)}`
}

export function rehearsal(facts: RecoveryFacts): string {
  const { backup } = facts
  const source = backup?.kind === 'data' ? shellWord(backup.location) : 'FILE'
  // Without peer TLS, a rehearsal can reach the production members in the backup, and then rejects the restore.
  const isOpen = facts.peerUrls.some((url) => url.startsWith('http:'))
  const place = isOpen ? ', on a machine that cannot reach the peer ports' : ''
  return advise('rehearse', { place, source, keyFlag: keyFlag(facts) })
}

export function describeEnd({ point, position }: NamedSource): string {
  if (point.kind === 'time') return new Date(point.timeMs).toISOString()
  return point.kind === 'revision' ? `revision ${point.revision}` : describePosition(position)
}

export function claimLosses(facts: RecoveryFacts): string[] {
  const claim = openClaim(facts)
  if (claim === undefined || claim.name === facts.name) return []
  return [
    `the recovery that member ${claim.name} began. To join that instead, omit --from and --to`,
  ]
}

export function movedLosses(moved: Abandonment | undefined): string[] {
  if (moved === undefined) return []
  return [`any later writes at ${newUrlOf(moved)}, for which the cluster has abandoned this backup`]
}

export function damageLosses({ local }: RecoveryFacts): string[] {
  return local.kind === 'damaged' ? ['any writes that only the damaged local data has'] : []
}

export function writesOf(label: string, { end }: History): string {
  return `the writes that only ${label} has, up to ${describePosition(end)}`
}
