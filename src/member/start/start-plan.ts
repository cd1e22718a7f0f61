import type { ClusterMember, MemberIdentity } from '../data-directory/member-identity.js'
import type { PeerWithData } from './facts.js'

/** A decision that has established which member this is. */
export interface Start {
  readonly kind: 'restart' | 'force' | 'join' | 'replace' | 'restore' | 'migrate' | 'create'
  readonly reason: string
  readonly identity: MemberIdentity
  /** The current members, if a peer has reported them. */
  readonly members?: readonly ClusterMember[]
  /** The Raft term from which a migration continues. */
  readonly term?: number
}

/** Becomes a {@link Start} once one of `peers` has added this member. */
export interface Replacement {
  readonly kind: 'replace'
  readonly reason: string
  readonly peers: readonly PeerWithData[]
  readonly replaces: string
  readonly peerUrls: readonly string[]
  /** How long the replaced member must have been unreachable. */
  readonly silentMs: number
}

export interface Wait {
  readonly kind: 'wait'
  readonly reason: string
  /** One line for each member, or the backup, that is in the way. */
  readonly missing: readonly string[]
  /** What an operator can do. Undefined if the wait needs none. */
  readonly hint?: string
  /** Whether the member exits if the wait outlasts the time allowed for joining. */
  readonly expires?: boolean
}

export interface Rejection {
  readonly kind: 'reject'
  readonly error: Error
}

export type StartPlan = Start | Replacement | Wait | Rejection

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

export function startsEmpty(kind: Start['kind']): boolean {
  return kind === 'create' || kind === 'join' || kind === 'replace'
}

/** Whether the member has just loaded the data that all others receive from it. */
export function hasOnlyCopy({ kind, term }: Start): boolean {
  return kind === 'restore' || term !== undefined
}

/**
 * `--force-new-cluster` applies only to data that was already on the member's disk. A `restart` with
 * the flag repeats it, which removes no member.
 */
export function mayBeForced(kind: Start['kind']): boolean {
  return kind === 'force' || kind === 'migrate' || kind === 'restart'
}
