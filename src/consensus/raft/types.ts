/** A 64-bit member ID, never reused. */
export type MemberId = bigint

/** Sentinel for "no member", for example when the leader is unknown. */
export const noMember: MemberId = 0n

export type Role = 'leader' | 'follower' | 'candidate' | 'pre-candidate' | 'learner'

/** One entry of the replicated log. Indexes start at 1 and have no gaps. */
export interface Entry {
  readonly index: number
  readonly term: number
  /**
   * A `configuration` entry holds an encoded {@link ConfigurationChange}. An empty `normal` entry
   * marks the start of a leader's term.
   */
  readonly kind: 'normal' | 'configuration'
  readonly data: Uint8Array
  /** An opaque value returned to the proposer when the entry is applied. Never stored or sent. */
  readonly attachment?: unknown
}

export interface Proposal {
  readonly data: Uint8Array
  /** See {@link Entry}. */
  readonly attachment?: unknown
}

/** State that a member must persist in addition to its log (Raft paper, figure 2). */
export interface HardState {
  readonly term: number
  readonly vote: MemberId
  readonly commit: number
}

/** State that need not be stored. */
export interface SoftState {
  readonly role: Role
  readonly leaderId: MemberId
}

/** The members of the group, by role. */
export interface Configuration {
  readonly voters: readonly MemberId[]
  /** The voters before the change; only during joint consensus (Raft thesis 4.3). */
  readonly votersOutgoing: readonly MemberId[]
  readonly learners: readonly MemberId[]
  /** Members in `votersOutgoing` that become learners at the end of joint consensus. */
  readonly learnersNext: readonly MemberId[]
  /** Whether the leader leaves joint consensus automatically. */
  readonly autoLeave: boolean
}

/** A snapshot replaces all entries up to and including `index`. */
export interface SnapshotMetadata {
  readonly index: number
  readonly term: number
  readonly configuration: Configuration
}

/** A follower that asks for a read index, and its term when it asked. */
export interface ReadRequester {
  readonly from: MemberId
  readonly term: number
}

/**
 * The result of `Raft.readIndex`: the read is linearizable once this member has applied `index`.
 */
export interface ReadState {
  readonly requestId: number
  readonly index: number
}

/**
 * Work for the driver, which is the code that calls `Raft`. Each piece of work is in one Ready only. The driver:
 *
 * 1. sends `messages` at any time;
 * 2. stores `snapshot`, `entries` and `hardState`, in this order or in one write, so that the stored commit index
 *    is never beyond the stored log;
 * 3. when this Ready and all before it are durable, sends `messagesAfterPersist` and calls `Raft.persisted`;
 * 4. applies `committedEntries` in order and calls `Raft.applied`. They are durable on this member already.
 */
export interface Ready {
  /** Undefined if unchanged. */
  readonly softState: SoftState | undefined
  /** Undefined if unchanged. */
  readonly hardState: HardState | undefined
  /** False if only the commit index changed and it can safely be lost in a crash. */
  readonly mustSync: boolean
  /**
   * A snapshot from the leader that replaces the entire log and state. Any unapplied
   * `committedEntries` from earlier Readys may be discarded.
   */
  readonly snapshot: SnapshotMetadata | undefined
  /** Entries to append. They replace any stored entries from the first one's index onward. */
  readonly entries: readonly Entry[]
  readonly committedEntries: readonly Entry[]
  readonly messages: readonly Message[]
  readonly messagesAfterPersist: readonly Message[]
  readonly readStates: readonly ReadState[]
  /**
   * Members that need a snapshot, because the next entries for them are compacted. The driver calls
   * `Raft.sendSnapshot` for each, and `Raft.reportSnapshot` when the snapshot has arrived or failed.
   */
  readonly snapshotTargets: readonly MemberId[]
}

/** Lets a follower commit the entries up to `lastIndex` as soon as it has synced them. */
export interface CommitPermit {
  readonly lastIndex: number
  /** The permit is valid only while this is the follower's token. */
  readonly token: number
}

/** What a follower that accepts permits adds to a heartbeat response. */
export interface PermitReport {
  /** Its last durable index, or 0 if that entry is of an earlier term. */
  readonly stable: number
  readonly token: number
  /** Repeats the heartbeat's. */
  readonly revokedToken: number | undefined
}

interface MessageBase {
  readonly from: MemberId
  readonly to: MemberId
  /** The sender's term. */
  readonly term: number
}

export type Message =
  | (MessageBase & {
      readonly type: 'vote-request'
      readonly lastIndex: number
      readonly lastTerm: number
      /**
       * Set if the leader asked the sender to campaign. Members then vote even if the leader is
       * still active.
       */
      readonly transfer: boolean
    })
  | (MessageBase & { readonly type: 'vote-response'; readonly reject: boolean })
  /** Asks whether the receiver would vote for the sender in the term after `term` (Raft thesis 9.6). */
  | (MessageBase & {
      readonly type: 'pre-vote-request'
      readonly lastIndex: number
      readonly lastTerm: number
    })
  | (MessageBase & { readonly type: 'pre-vote-response'; readonly reject: boolean })
  | (MessageBase & {
      readonly type: 'append-request'
      /** Index and term of the entry before `entries`. */
      readonly previousIndex: number
      readonly previousTerm: number
      readonly entries: readonly Entry[]
      readonly commit: number
      readonly permit?: CommitPermit | undefined
    })
  | (MessageBase & {
      readonly type: 'append-response'
      /**
       * The last index that matches the leader's log or, on rejection, the `previousIndex` that did
       * not match.
       */
      readonly index: number
      readonly reject: boolean
      /** On rejection, the follower's last entry that may match. */
      readonly hintIndex: number
      readonly hintTerm: number
    })
  | (MessageBase & {
      readonly type: 'heartbeat-request'
      readonly commit: number
      /** The latest ReadIndex round, which the response confirms. 0 if no round is open. */
      readonly readRound: number
      /** Voids the permits with this token. */
      readonly revokedToken?: number | undefined
    })
  | (MessageBase & {
      readonly type: 'heartbeat-response'
      readonly readRound: number
      readonly report?: PermitReport | undefined
    })
  /** Sent during a leadership transfer to make the receiver campaign immediately. */
  | (MessageBase & { readonly type: 'timeout-now' })
  | (MessageBase & { readonly type: 'snapshot-request'; readonly snapshot: SnapshotMetadata })

export type ProposalRejection =
  | { readonly outcome: 'not-leader' }
  /** Leadership is being transferred, or the leader is being removed. Retry afterwards. */
  | { readonly outcome: 'transferring' }
  /** See `RaftLimits.maxUncommittedBytes`. */
  | { readonly outcome: 'too-much-uncommitted' }

/** If `accepted`, the proposals have consecutive indexes starting at `firstIndex`. */
export type ProposeResult =
  | { readonly outcome: 'accepted'; readonly firstIndex: number; readonly term: number }
  | ProposalRejection

export type ChangeResult =
  | ProposeResult
  /** An earlier change is not applied yet. */
  | { readonly outcome: 'change-pending' }
  /** The change is invalid for the current configuration. */
  | { readonly outcome: 'change-invalid' }

/** `done`: the transferee is already the leader. `not-voter`: it is not eligible. */
export type TransferResult = 'started' | 'done' | 'not-leader' | 'not-voter'

export interface LogStatus {
  /** The last index that is durable on this member. */
  readonly stable: number
  readonly commit: number
  /** The last index that the driver has reported as applied. */
  readonly applied: number
  readonly lastIndex: number
  /** Memory used by committed but unapplied entries. */
  readonly unappliedBytes: number
}

export interface BasicStatus extends Omit<LogStatus, 'stable'> {
  readonly id: MemberId
  readonly term: number
  readonly leaderId: MemberId
  readonly role: Role
  /** The member that leadership is being transferred to. */
  readonly leadTransferee: MemberId
}

/** The leader's view of another member's log. */
export interface MemberProgress {
  readonly id: MemberId
  /** See `Progress`. */
  readonly state: 'probe' | 'replicate' | 'snapshot'
  /** The last index known to be durable on the member. */
  readonly match: number
  readonly next: number
  readonly appendsInFlight: number
  /** Whether the member responded, or was added, within the last two election timeouts. */
  readonly active: boolean
  /** The latest ReadIndex round that the leader has sent in this term. */
  readonly sentRound: number
  /** The latest one that the member has confirmed. */
  readonly confirmedRound: number
}
