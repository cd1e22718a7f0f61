import type { ByteString } from '../../../base/encoding/bytes.js'
import type {
  Access,
  ChangeAuth,
  Command,
  PrefixRule,
  ResponseHeader,
  SetQuota,
} from '../../../wire/index.js'
import type { LeasePermission, RequiredPermission } from '../auth/required-permissions.js'
import type { KeyIndex } from '../key-index/key-index.js'
import type { Readable } from '../reads/range.js'
import type { RevisionGaps } from '../rows/revision-gaps.js'
import type { Rule, SchemaAttempt } from '../rules/rule.js'
import type { Steps } from '../steps.js'
import type { AlarmTable } from '../tables/alarm-table.js'
import type { LeaseTable } from '../tables/lease-table.js'
import type { SkipRule } from '../writes/rollback-plan.js'
import type { Stage } from '../writes/stage.js'
import type { WriteTransaction } from '../writes/write-transaction.js'

/** The request fields of `Command` in `log.proto`. */
export type CommandKind = Exclude<keyof Command, 'header' | 'stamp'>

/** One row of the command table. Everything in it that runs on apply must be deterministic. */
export type CommandSpec<Request> = CommandTraits<Request> &
  (
    | { readonly apply: Handler<Request, CommandResult>; readonly applyInSteps?: undefined }
    /** For a command that may wait for the disk or yield. It costs a generator. */
    | { readonly applyInSteps: Handler<Request, Steps<CommandResult>>; readonly apply?: undefined }
  )

/** @throws Rejection, leaving everything unchanged except what a transaction has staged */
type Handler<Request, Result> = (
  context: CommandContext,
  request: Request,
  command: Command,
) => Result

interface CommandTraits<Request> {
  /** The first release that applies the command. It is not proposed while a member is older. */
  readonly since: string
  /** What a user needs while auth is enabled. `internal`: only a member proposes the command. */
  readonly permissions:
    | 'internal'
    | ((request: Request) => readonly (RequiredPermission | LeasePermission)[])
  /** Whether the CORRUPT alarm rejects the command. */
  readonly changesData: boolean
  /**
   * An upper bound on the quota usage that the command adds. The quota, the NOSPACE alarm and a full
   * disk never reject a command that costs 0.
   */
  readonly cost: (request: Request) => number
  /** Undefined unless the command can create a revision. Such commands are stamped. */
  readonly revision: RevisionTraits<Request> | undefined
  /** It creates no revision, but is stamped with its time, so that a restore can tell if it came before a moment. */
  readonly isDated?: boolean
  /** The leases that it grants, revokes or checkpoints. Their renewals wait until it is applied. */
  readonly changedLeases?: (request: Request) => readonly bigint[]
  /** A lease's time runs once it is applied, so its response must not wait for a long entry. */
  readonly startsLease?: boolean
  /** It can change leases, users, roles or rules without a revision, so a backup must not wait for one. */
  readonly changesLeasesOrAuth?: boolean
  /** It changes member records, so their listeners are notified. */
  readonly changesMembers?: boolean
  /** It is valid only inside a Raft configuration change. */
  readonly needsConfigurationChange?: boolean
  /** It takes effect before it is committed, so it is committed before the next entry is applied. */
  readonly commitsAtOnce?: boolean
  /** Unless a client sent it, it queues as the member's own write instead of the program's. */
  readonly isHousekeeping?: boolean
  /** The proposer denies it if it has a reversed range that etcd denies the user. */
  readonly checksReversedRanges?: boolean
  /** Set only for a rollback: the keys that it skips. */
  readonly skipRule?: SkipRule
}

interface RevisionTraits<Request> {
  /** The `RevisionKind` to record. */
  readonly kind: (command: Command) => number
  /** Whether the command is subject to the rules for keys under `__metastore/`. */
  readonly changesReservedKeys: (index: KeyIndex, request: Request) => boolean
}

/** The state machine sets only the revision in a response's header. */
export interface CommandResponse {
  header: ResponseHeader | undefined
}

export interface CommandContext {
  readonly stage: Stage
  readonly leases: LeaseTable
  readonly alarms: AlarmTable
  readonly auth: {
    readonly isEnabled: boolean
    lacksUser(name: string): boolean
    hasRole(user: string, role: string): boolean
    teamOfUser(name: string): string | undefined
    teamOf(nameOrKey: string | Uint8Array): string | undefined
    actorOf(user: string | undefined, bypassesAuth: boolean | undefined): string | undefined
    change(stage: Stage, request: ChangeAuth, actor: string | undefined): void
    overwrite(stage: Stage, access: Access): string[]
    grantToken(user: string, token: string, notAfterMs?: number): void
    revokeToken(grantIndex: number): void
  }
  readonly rules: {
    readonly all: readonly Rule[]
    get(prefix: ByteString): Rule | undefined
    set(stage: Stage, rule: PrefixRule): void
    schemaAttempted(attempt: SchemaAttempt): void
  }
  /** The log entry that contains the command. */
  readonly index: number
  readonly write: WriteTransaction
  readonly readable: Readable
  /** A size of 0 means no limit. */
  readonly quota: SetQuota
  /** The oldest version that can read the state after this command. Identical on all members. */
  readonly requiredVersion: string
}

export interface CommandResult {
  readonly response: CommandResponse
  /** Set if the command was a compaction. */
  readonly compactedRevision?: number
  /** Set if the command raised the revision, to the end of the latest gap. */
  readonly gaps?: RevisionGaps
  /** Only if the command set it. */
  readonly quota?: SetQuota
}
