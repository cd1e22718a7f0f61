import type { AuditLog } from '../api/grpc/index.js'
import type { WorkCounts } from '../api/http/index.js'
import type { Target } from '../archive/target/index.js'
import type { ProblemSources } from '../domain/problems/problem-sources.js'
import type { ClientPorts } from './client-ports.js'
import type { MemberConfiguration } from './configuration/index.js'
import type { DataDirectory } from './data-directory/data-directory.js'
import type { Markers } from './data-directory/markers.js'
import type { ClusterMember, MemberIdentity } from './data-directory/member-identity.js'
import type { RecoveryFile } from './data-directory/recovery-record.js'
import type { MemberEnvironment, MemberTls, WaitingListener } from './environment.js'

/** What all steps of one attempt to start a member share. */
export interface Startup {
  readonly configuration: MemberConfiguration
  readonly environment: MemberEnvironment
  /** Defer only while the start is under way, because a stack that is being disposed throws. */
  readonly cleanup: AsyncDisposableStack
  readonly fatalErrors: FatalErrorReporter
  readonly clientPorts: ClientPorts
  readonly markers: Markers
  readonly problems: ProblemSources
  /** Undefined without `--backup-directory`. */
  readonly backupTarget: Target | undefined
  /** Undefined without `--audit-log`. */
  readonly audit?: AuditLog | undefined
}

/** A start that can reach its peers. */
export interface ConnectedStartup extends Startup {
  readonly tls: MemberTls
  /** Undefined without a data directory. */
  readonly recovery?: RecoveryFile | undefined
}

/** @throws RecoveryChanged unless the seed may still start a cluster */
export type ConfirmSeed = (listenForPeers: () => Promise<void>) => Promise<void>

/** A start that has established which member this is. */
export interface IdentifiedStartup extends ConnectedStartup {
  readonly start: Start
  readonly identity: MemberIdentity
  /** Undefined if rows are kept only in memory. */
  readonly directory: DataDirectory | undefined
  readonly work: WorkCounts
  /** Undefined unless the member is a seed that has never served. */
  readonly confirmSeed?: ConfirmSeed | undefined
  /** Undefined unless the start took long. */
  readonly waitingListener?: WaitingListener | undefined
}

/** A decision that has established which member this is. */
export interface Start {
  readonly kind: 'restart' | 'force' | 'join' | 'replace' | 'restore' | 'migrate' | 'create'
  readonly reason: string
  readonly identity: MemberIdentity
  /** The current members, if a peer has reported them. */
  readonly members?: readonly ClusterMember[]
  /** The Raft term from which a migration continues. */
  readonly term?: number
  /** Set if the member may create its directory, but not yet the cluster. */
  readonly heldBy?: {
    readonly reason: string
    readonly missing: readonly string[]
    readonly hint?: string
  }
}

/** Whether the member may take part in the bootstrap of an empty cluster. */
export function createsCluster({ kind, heldBy }: Start): boolean {
  return kind === 'create' && heldBy === undefined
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

/**
 * Holds the first fatal error. During startup it is only recorded, so that the start can fail with
 * it. Afterwards it is passed to `onFatal`.
 */
export class FatalErrorReporter {
  first: Error | undefined
  #isRunning = false
  readonly #reported = new AbortController()
  readonly #onFatal: (error: Error) => void

  constructor(onFatal: (error: Error) => void) {
    this.#onFatal = onFatal
  }

  /** Aborts with the first error. */
  get signal(): AbortSignal {
    return this.#reported.signal
  }

  readonly report = (error: Error): void => {
    if (this.first !== undefined) return
    this.first = error
    this.#reported.abort(error)
    if (this.#isRunning) this.#onFatal(error)
  }

  /** Marks startup as complete, or throws the error reported during it. */
  markStarted(): void {
    if (this.first !== undefined) throw this.first
    this.#isRunning = true
  }
}
