import type { CopyOrigin } from '../../base/disk/set-aside.js'
import type { Start } from '../startup.js'
import type { PeerWithData, StartFacts } from './facts.js'

/** Becomes a {@link Start} once one of `peers` has added this member. */
export interface Replacement {
  readonly kind: 'replace'
  readonly reason: string
  readonly peers: readonly PeerWithData[]
  readonly replaces: string
  readonly peerUrls: readonly string[]
  /** How long the replaced member must have been unreachable. */
  readonly silentMs: number
  /** Whether to be added even if the cluster has no such member. */
  readonly mayBeRemoved?: boolean
}

/** What follows it in a line of {@link Wait.missing} names topics, so only the log shows it. */
export const recordLossClause = '; joining gives up '

export interface Wait {
  readonly kind: 'wait'
  readonly reason: string
  /** One line for each member, or the backup, that is in the way. */
  readonly missing: readonly string[]
  /** What an operator can do. Undefined if the wait needs none. */
  readonly hint?: string
  /** Whether the member exits if the wait outlasts the time allowed for joining. */
  readonly expires?: boolean
  /** Whether an automatic restore is under way. Clients must see an outage, because `no leader` cancels their watches. */
  readonly closesClientPorts?: boolean
}

export interface Rejection {
  readonly kind: 'reject'
  readonly error: Error
}

export type StartPlan = Start | Replacement | Wait | Rejection

/** A repair is a replacement that no operator has asked for. */
export function copyOriginOf({ kind }: StartPlan, { flags }: StartFacts): CopyOrigin {
  return kind === 'replace' && flags.replacedMember === '' ? 'repair' : 'other'
}

export const awaitResponses: Wait = {
  kind: 'wait',
  reason: 'waiting for the peers and the backup to respond',
  missing: [],
}

export function reject(error: Error): Rejection {
  return { kind: 'reject', error }
}

export function cannotJoin(missing: readonly string[], hint: string): Wait {
  return { kind: 'wait', reason: 'cannot join a cluster', missing, hint, expires: true }
}
