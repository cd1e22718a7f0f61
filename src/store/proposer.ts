import { type Caller, program } from '../base/caller.js'
import { abortable, writeCanceledError } from '../base/cancel-signal.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { requireReason } from '../base/reason.js'
import {
  type Envelope,
  type MemberChange,
  memberClient,
  type ProposeOptions,
  proposalIdBytes,
  type RaftNode,
} from '../consensus/driver/index.js'
import { AlarmType, type ChangeMembers, Command, CommandHeader, Writer } from '../wire/index.js'
import type { Engine } from './engine/index.js'
import type { MemberVersions } from './membership/members.js'
import {
  type AuthTable,
  type CommandResponse,
  costOf,
  quotaBypassVersion,
  Rejection,
  userPrefixVersion,
} from './mvcc/index.js'
import type { Proposed, ReplicatedState } from './replicated-state.js'
import { needsStamp, type Stamps } from './stamps.js'
import type { CallOptions } from './store.js'

/**
 * etcd applies the size limit to its own encoding of a write, which adds this overhead. Counting it
 * too makes both servers accept and reject exactly the same requests.
 */
const encodingOverheadBytes = 13
/** Small commands share buffers of this size. */
const chunkBytes = 32 * 1024
const idPlaceholder = new Uint8Array(proposalIdBytes)

/** Header for internal commands, which bypass authorization. */
export const internalHeader = CommandHeader.create({ allRights: true })
const topicKeeperHeader = CommandHeader.create({ allRights: true, keepsTopics: true })

type WriteOptions = ProposeOptions &
  Pick<CallOptions, 'caller' | 'timing' | 'reason'> & {
    /** The data that the command adds, if the command itself does not show it. */
    readonly growthBytes?: number
  }

export interface ProposerParts {
  readonly engine: Engine
  readonly node: RaftNode
  readonly versions: MemberVersions
  readonly stamps: Stamps
  readonly state: Pick<ReplicatedState, 'keyValues'>
  /** Maximum size of an encoded write. etcd's default is 1.5 MiB. */
  readonly maxRequestBytes: number
  /** Returns false if the disk has no room for this much new data. */
  readonly admitsGrowth?: ((bytes: number) => boolean) | undefined
}

/** The header and the stamp are not counted: the limit is the same for all users. */
function isTooLarge(envelope: Envelope, { header, stamp }: Command, maxBytes: number): boolean {
  const excessBytes = envelope.bytes.length - proposalIdBytes + encodingOverheadBytes - maxBytes
  if (excessBytes <= 0) return false
  return excessBytes > Command.encode(Object.assign(Command.create(), { header, stamp })).length
}

/** Whether the member makes this write for itself, rather than for a client or its program. */
function isOwnWrite(command: Command, { caller, onlyInTerm }: WriteOptions): boolean {
  if (caller?.keepsTopics === true || caller?.bypassesQuota === true) return true
  if (caller !== undefined && caller !== program) return false
  if (command.put !== undefined) return false
  return onlyInTerm !== undefined || ownCommands.some((kind) => command[kind] !== undefined)
}

const ownCommands = [
  'alarm',
  'publishMember',
  'setClusterVersion',
  'setQuota',
  'stopCorruptMember',
] as const

/** Revalidates the caller's token, and keeps what is recorded about the request. */
function refreshed(caller: Caller): Caller {
  const { certificateName, address, reason } = caller
  return { ...(caller.refresh?.() ?? caller), certificateName, address, reason }
}

/** Proposes commands to the Raft log and returns their responses once they are applied. */
export class Proposer {
  readonly #parts: ProposerParts
  /**
   * Log entries are long-lived and retain their whole backing buffer, so they do not share buffers
   * with responses.
   */
  readonly #writer = new Writer(chunkBytes)
  #isClosed = false

  constructor(parts: ProposerParts) {
    this.#parts = parts
  }

  get times(): Pick<Stamps, 'ready' | 'resolver'> {
    return this.#parts.stamps
  }

  /**
   * Resolves with the command's response once it is durable and applied. Waits its turn while
   * too many writes are in flight or the engine has too many unflushed rows.
   * @throws MetastoreError `invalid-reason`, `not-capable`, `request-too-large`, `no-space`, the
   * errors of {@link RaftNode.propose}, and the errors of the command itself
   */
  propose<Response extends CommandResponse>(
    init: Partial<Command>,
    options: WriteOptions = {},
  ): Promise<Response> {
    const { caller = program, reason } = options
    try {
      if (reason !== undefined) requireReason(reason)
    } catch (error) {
      return Promise.reject(error)
    }
    if (caller.bypassesAuth === true) {
      const header = caller.keepsTopics === true ? topicKeeperHeader : internalHeader
      return caller.bypassesQuota === true
        ? this.#proposeEssential(init, init.header ?? header, options)
        : this.#propose(init, init.header ?? header, options)
    }
    const { auth } = this.#parts.state.keyValues
    if (!auth.isEnabled) return this.#propose(init, undefined, options)
    return this.#proposeFor(caller, auth, init, options)
  }

  /**
   * Bypassing the quota prevents a downgrade to versions before 0.2.1, so the flag is set only after
   * the NOSPACE alarm has rejected the plain command. While a member runs an older version, that
   * rejection stands.
   */
  async #proposeEssential<Response extends CommandResponse>(
    init: Partial<Command>,
    header: CommandHeader,
    options: WriteOptions,
  ): Promise<Response> {
    try {
      return await this.#propose<Response>(init, header, options)
    } catch (error) {
      // Only a Rejection proves that the command had no effect.
      if (!(error instanceof Rejection && hasCode(error, 'no-space'))) throw error
      if (!this.#parts.state.keyValues.alarms.has(AlarmType.NOSPACE)) {
        return this.#proposeEssential(init, header, options)
      }
      const flagged = CommandHeader.create({
        ...header,
        bypassesQuota: true,
        requiredVersion: quotaBypassVersion,
      })
      return this.#propose<Response>(init, flagged, options).catch((failure: unknown) => {
        throw hasCode(failure, 'not-capable') ? error : failure
      })
    }
  }

  /**
   * If users or roles change before the command is applied, it is rejected. The token is then
   * revalidated and the command proposed again.
   */
  #proposeFor<Response extends CommandResponse>(
    caller: Caller,
    auth: AuthTable,
    init: Partial<Command>,
    options: WriteOptions,
  ): Promise<Response> {
    try {
      auth.requireToken(caller)
    } catch (error) {
      return Promise.reject(error)
    }
    const { user, authRevision = auth.revision, refresh } = caller
    if (user !== undefined && auth.deniesReversedRange(user, init)) {
      return this.#denyUnlessStale(auth, init, options)
    }
    const header = user === undefined ? undefined : CommandHeader.create({ user, authRevision })
    const proposed = this.#propose<Response>(init, header, options)
    if (refresh === undefined) return proposed
    return proposed.catch((error: unknown) => {
      if (!hasCode(error, 'auth-revision-old')) throw error
      return this.propose(init, { ...options, caller: refreshed(caller) })
    })
  }

  /**
   * This member may be lagging, so a denial is final only if users and roles are unchanged after
   * catching up.
   */
  async #denyUnlessStale<Response extends CommandResponse>(
    auth: AuthTable,
    init: Partial<Command>,
    options: WriteOptions,
  ): Promise<Response> {
    const { revision } = auth
    await this.#parts.node.readIndex(options)
    if (auth.revision === revision) throw new MetastoreError('permission-denied')
    const { caller = program } = options
    return this.propose(init, { ...options, caller: refreshed(caller) })
  }

  #propose<Response extends CommandResponse>(
    init: Partial<Command>,
    header: CommandHeader | undefined,
    options: WriteOptions,
  ): Promise<Response> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('server-stopped'))
    const { versions, state, stamps } = this.#parts
    // Faster than probing `init` for every command kind, most of which are absent.
    const command: Command = Object.assign(Command.create(), init)
    command.header = header
    const storageError = this.#storageErrorOf(command, options.growthBytes)
    if (storageError !== undefined) return Promise.reject(storageError)
    if (state.keyValues.reservation.needsFlag(command)) this.#allowReservedPrefix(command)
    const rejection = versions.rejectionOf(command)
    if (rejection !== undefined) return Promise.reject(rejection)
    if (this.#getsStamp(command)) {
      const ready = stamps.ready()
      if (ready !== undefined) return this.#stampLater(ready, command, options)
      stamps.add(command, options.caller ?? program, options.reason)
    }
    return this.#submit(command, options)
  }

  /** The first stamp prevents a downgrade to versions before 0.3.0, even if its command is denied. */
  #getsStamp(command: Command): boolean {
    const { stamps } = this.#parts
    if (!needsStamp(command) || !stamps.isEnabled) return false
    return stamps.isRecording || this.#isAuthorized(command)
  }

  /** The wait is short and every write takes the same steps, so writes stay in order. */
  #stampLater<Response extends CommandResponse>(
    ready: Promise<void>,
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const { stamps } = this.#parts
    const { caller = program, reason, signal } = options
    const proposed = ready.then(() => {
      if (signal?.aborted) throw writeCanceledError(signal.reason)
      if (stamps.isEnabled) stamps.add(command, caller, reason)
      return this.#submit<Response>(command, options)
    })
    return abortable(proposed, signal, writeCanceledError)
  }

  #submit<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const envelope = this.#encode(command)
    if (isTooLarge(envelope, command, this.#parts.maxRequestBytes)) {
      return Promise.reject(new MetastoreError('request-too-large'))
    }
    const proposed: Proposed = { command, timing: options.timing }
    const turn = isOwnWrite(command, options) ? { ...options, client: memberClient } : options
    return this.#parts.node.propose(envelope, proposed, turn) as Promise<Response>
  }

  /**
   * On a full disk, commands that add no data are still accepted, because they are the way out. So
   * are topic metadata and a broker's own lease, which deleting and truncating topics need.
   */
  #storageErrorOf(command: Command, growthBytes: number | undefined): MetastoreError | undefined {
    const { engine, admitsGrowth } = this.#parts
    const { failure } = engine
    if (failure !== undefined && failure.code !== 'no-space') return failure
    const { header, leaseGrant } = command
    const isExempt =
      header?.keepsTopics === true ||
      header?.bypassesQuota === true ||
      (header === internalHeader && leaseGrant !== undefined)
    const bytes = isExempt ? 0 : (growthBytes ?? costOf(command))
    if (bytes === 0) return undefined
    return failure ?? (admitsGrowth?.(bytes) === false ? new MetastoreError('no-space') : undefined)
  }

  /**
   * The flag prevents a downgrade to versions before 0.2.0, even if the command is then denied, so it
   * is not set on unauthorized commands.
   */
  #allowReservedPrefix(command: Command): void {
    if (!this.#isAuthorized(command)) return
    command.header = CommandHeader.create({
      ...command.header,
      mayUseReservedPrefix: true,
      requiredVersion: userPrefixVersion,
    })
  }

  /** An estimate: this member may lag, and the keys of a lease are not checked. */
  #isAuthorized(command: Command): boolean {
    try {
      this.#parts.state.keyValues.auth.admit(command, { skipsLeases: true })
      return true
    } catch (error) {
      if (error instanceof Rejection) return false
      throw error
    }
  }

  /**
   * Updates the Raft configuration and the member records in one entry. Leader only.
   * @throws MetastoreError the errors of {@link RaftNode.changeMembers}
   */
  async changeMembers(
    changes: readonly MemberChange[],
    changeMembers: ChangeMembers,
    options: ProposeOptions,
  ): Promise<void> {
    const { engine, versions, node } = this.#parts
    if (engine.failure !== undefined) throw engine.failure
    // The state machine must not reject a change that Raft has made, so permissions are checked
    // beforehand.
    const command = Command.create({ header: internalHeader, changeMembers })
    const rejection = versions.rejectionOf(command)
    if (rejection !== undefined) throw rejection
    const proposed: Proposed = { command, timing: undefined }
    await node.changeMembers(changes, this.#encode(command), proposed, options)
  }

  /** Reads the peers' clocks ahead of the first write, for which they may be unreachable. */
  readClocks(): void {
    void this.#parts.stamps.ready()
  }

  /** Rejects all later writes. Idempotent. */
  close(): void {
    this.#isClosed = true
  }

  #encode(command: Command): Envelope {
    // The writer fills its buffer back to front.
    const writer = this.#writer.begin()
    Command.write(command, writer)
    writer.raw(idPlaceholder)
    return { bytes: writer.finish() }
  }
}
