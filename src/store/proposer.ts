import { abortable, writeCanceledError } from '../base/async/cancel-signal.js'
import { type Caller, program } from '../base/caller.js'
import { hasCode, MetastoreError } from '../base/errors/errors.js'
import { requireReason } from '../base/reason.js'
import { isPromise } from '../base/runtime/realm.js'
import type { RequestTiming } from '../base/time/request-timing.js'
import {
  type Envelope,
  type MemberChange,
  memberClient,
  type ProposeOptions,
  proposalIdBytes,
  type RaftNode,
} from '../consensus/driver/index.js'
import {
  type ChangeMembers,
  Command,
  CommandHeader,
  LeaseCheckpointRequest,
  Writer,
} from '../wire/index.js'
import { type ApplyTurns, needsTurn } from './apply-turns.js'
import { type AuthTable, type CommandResponse, Rejection } from './mvcc/index.js'
import { type ApplyCost, type CostParts, estimateCost } from './proposal-rules/apply-cost.js'
import { checkProposal, type ProposalCheckParts } from './proposal-rules/check-proposal.js'
import { rejectOnFullLog } from './proposal-rules/disk-space.js'
import { internalHeader, trustedHeaderOf } from './proposal-rules/headers.js'
import { isOwnWrite } from './proposal-rules/own-writes.js'
import { withQuotaBypass } from './proposal-rules/quota-bypass.js'
import { withQuotaMargin } from './proposal-rules/quota-margin.js'
import { isTooLarge } from './proposal-rules/request-size.js'
import type { Proposed } from './replicated-state.js'
import type { GatedWrite, RuleGate } from './rules/rule-gate.js'
import type { Stamps } from './stamps.js'
import type { CallerOptions } from './store.js'

/** Small commands share buffers of this size. */
const chunkBytes = 32 * 1024
const idPlaceholder = new Uint8Array(proposalIdBytes)

type WriteOptions = ProposeOptions &
  Pick<CallerOptions, 'caller' | 'timing' | 'reason'> & {
    /** Set if the caller has planned the command. Otherwise the proposer estimates it. */
    readonly applyCost?: ApplyCost
    /** The size limit was applied to the request from which the command was built. */
    readonly isSizeChecked?: boolean
    /** An earlier attempt has waited for the write rates of its prefixes. */
    readonly isPaced?: boolean
    /** The client says that the write undoes a revision. */
    readonly isUndo?: boolean | undefined
  }

export interface ProposerParts extends ProposalCheckParts {
  readonly node: RaftNode
  readonly reads: CostParts['reads']
  /** Owned by the proposer. */
  readonly applyTurns: ApplyTurns
  readonly ruleGate: Pick<RuleGate, 'appliesTo' | 'hasPaced' | 'pass' | 'approve' | 'rehearse'>
  readonly stamps: Stamps
  /** Maximum size of an encoded write. etcd's default is 1.5 MiB. */
  readonly maxRequestBytes: number
}

/** Returns how to try a command again that apply has rejected, or undefined if that is final. */
type NextAttempt = (
  command: Command,
  options: WriteOptions,
  rejection: MetastoreError,
) => (() => Promise<unknown>) | undefined

class ProposedWrite implements Proposed {
  readonly command: Command
  readonly #options: WriteOptions
  readonly #nextAttempt: NextAttempt

  constructor(command: Command, options: WriteOptions, nextAttempt: NextAttempt) {
    this.command = command
    this.#options = options
    this.#nextAttempt = nextAttempt
  }

  get timing(): RequestTiming | undefined {
    return this.#options.timing
  }

  retryAfter(rejection: MetastoreError): Promise<unknown> | undefined {
    // A costly write is retried once it has given up its turn, which the next attempt needs.
    if (this.#options.outlastsCancel) return undefined
    const attempt = this.#nextAttempt(this.command, this.#options, rejection)
    // The caller is still applying entries.
    return attempt && Promise.resolve().then(attempt)
  }
}

function commandOf(init: Partial<Command>, header: CommandHeader | undefined): Command {
  // Faster than probing `init` for every command kind, most of which are absent.
  const command: Command = Object.assign(Command.create(), init)
  command.header = header
  return command
}

/** Revalidates the caller's token, and keeps what is recorded about the request. */
export function refreshed(caller: Caller): Caller {
  const { certificateName, address, reason, isImport } = caller
  return { ...(caller.refresh?.() ?? caller), certificateName, address, reason, isImport }
}

/**
 * Proposes commands to the Raft log and returns their responses once they are applied. What may be
 * proposed, and with which header, is decided in `proposal-rules/`, and for a prefix with a rule in
 * `rules/`.
 */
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

  get maxRequestBytes(): number {
    return this.#parts.maxRequestBytes
  }

  get times(): Pick<Stamps, 'ready' | 'resolver'> {
    return this.#parts.stamps
  }

  /**
   * Resolves with the command's response once it is durable and applied. Waits its turn while
   * too many writes, or too costly ones, are in flight or the engine has too many unflushed rows.
   * @throws MetastoreError `invalid-reason`, `not-capable`, `request-too-large`, `no-space`,
   * `scan-too-large`, the errors of {@link RuleGate.pass} and {@link RaftNode.propose}, and the errors
   * of the command itself
   */
  propose<Response extends CommandResponse>(
    init: Partial<Command>,
    options: WriteOptions,
  ): Promise<Response> {
    const { caller, reason } = options
    try {
      if (reason !== undefined) requireReason(reason)
    } catch (error) {
      return Promise.reject(error)
    }
    const { auth, alarms } = this.#parts.state.keyValues
    if (caller.bypassesAuth === true) {
      const header = init.header ?? trustedHeaderOf(caller)
      if (caller.bypassesQuota !== true) return this.#propose(commandOf(init, header), options)
      return withQuotaBypass(alarms, header, (attempt) =>
        this.#propose<Response>(commandOf(init, attempt), options),
      )
    }
    if (!auth.isEnabled) return this.#propose(commandOf(init, undefined), options)
    return this.#proposeFor(caller, auth, init, options)
  }

  /**
   * Checks a command against the schemas that the caller may read, and does not propose it.
   * @throws the errors of {@link RuleGate.pass}
   */
  async rehearse(init: Partial<Command>, options: WriteOptions): Promise<void> {
    const { state, node, ruleGate } = this.#parts
    const { auth } = state.keyValues
    await node.readIndex(options)
    const caller = refreshed(options.caller)
    auth.require(caller, 'user')
    const { user, authRevision = auth.revision } = caller
    const header = user === undefined ? undefined : CommandHeader.create({ user, authRevision })
    const command = commandOf(init, caller.bypassesAuth ? trustedHeaderOf(caller) : header)
    await ruleGate.rehearse(this.#gated(command, { ...options, caller }))
  }

  /**
   * Rules out members before this release, with an entry that changes nothing else.
   * @throws MetastoreError `not-capable` while a member runs an earlier one
   */
  async requireVersion(requiredVersion: string, options: ProposeOptions): Promise<void> {
    if (this.#parts.versions.isRequired(requiredVersion)) return
    await this.proposeNothing(options, CommandHeader.create({ ...internalHeader, requiredVersion }))
  }

  /** Adds an entry to the log that has no effect beyond its header's. */
  async proposeNothing(
    options: ProposeOptions,
    header: CommandHeader = internalHeader,
  ): Promise<void> {
    const leaseCheckpoint = LeaseCheckpointRequest.create()
    await this.propose({ header, leaseCheckpoint }, { ...options, caller: program })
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
    if (user !== undefined && auth.deniesProposal(user, init)) {
      return this.#denyUnlessStale(auth, init, options)
    }
    const header = user === undefined ? undefined : CommandHeader.create({ user, authRevision })
    const command = commandOf(init, header)
    if (init.header?.leaseUser !== undefined) {
      const { leaseUser, requiredVersion } = init.header
      command.header = CommandHeader.create({ ...header, leaseUser, requiredVersion })
    }
    const proposed = this.#propose<Response>(command, options)
    if (refresh === undefined) return proposed
    return proposed.catch((error: unknown) => {
      if (!hasCode(error, 'auth-revision-old')) throw error
      const isPaced = options.isPaced === true || this.#parts.ruleGate.hasPaced(command)
      return this.propose(init, { ...options, caller: refreshed(caller), isPaced })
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
    const { caller } = options
    return this.propose(init, { ...options, caller: refreshed(caller) })
  }

  #propose<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    if (this.#parts.ruleGate.appliesTo(command)) return this.#passGate(command, options)
    return this.#charge(command, options)
  }

  #charge<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const cost = this.#costOf(command, options)
    if (isPromise(cost)) return cost.then((known) => this.#inTurn(command, options, known))
    return this.#inTurn(command, options, cost)
  }

  #costOf(command: Command, options: WriteOptions): ApplyCost | Promise<ApplyCost> {
    return options.applyCost ?? estimateCost(this.#parts, command, options)
  }

  #inTurn<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
    cost: ApplyCost,
  ): Promise<Response> {
    const { durationMs } = cost
    if (!needsTurn(durationMs) || isOwnWrite(command, options))
      return this.#complete(command, options, cost)
    const proposed = this.#parts.applyTurns.run({
      durationMs,
      options,
      sizeBytes: () => Command.encode(command).length,
      propose: async (hasWaited) => {
        // The keys may have grown beyond a limit meanwhile.
        const current = hasWaited ? await this.#costOf(command, options) : cost
        return this.#complete<Response>(command, { ...options, outlastsCancel: true }, current)
      },
    })
    return proposed.catch((error: unknown) => {
      const attempt = error instanceof Rejection && this.#nextAttempt(command, options, error)
      if (!attempt) throw error
      return attempt() as Promise<Response>
    })
  }

  #passGate<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const write = this.#gated<Response>(command, options)
    const rejection = this.#sizeErrorOf(command, write.sizeBytes, options)
    return rejection === undefined ? this.#parts.ruleGate.pass(write) : Promise.reject(rejection)
  }

  readonly #nextAttempt: NextAttempt = (command, options, { code }) => {
    const { ruleGate, versions } = this.#parts
    if (code === 'prefix-quota-exceeded') {
      const flagged = withQuotaMargin(versions, command, options.isUndo === true)
      return flagged && (() => this.#charge(flagged, options))
    }
    // A write can turn out to need an approval: this member had yet to apply the schema, or a
    // transaction took another branch. The gate itself retries whatever it has validated.
    const wasValidated = command.header?.approval !== undefined || command.changeRule !== undefined
    if (code !== 'schema-conflict' || wasValidated) return undefined
    return () => ruleGate.approve(this.#gated(command, options))
  }

  #gated<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): GatedWrite<Response> {
    const sizeBytes = Command.encode(command).length
    return { command, sizeBytes, options, submit: (ready) => this.#charge(ready, options) }
  }

  #sizeErrorOf(command: Command, bytes: number, options: WriteOptions): MetastoreError | undefined {
    if (options.isSizeChecked || !isTooLarge(bytes, command, this.#parts.maxRequestBytes)) return
    return new MetastoreError('request-too-large')
  }

  /** Adds the command's flags and stamp, and submits it. */
  #complete<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
    cost: ApplyCost,
  ): Promise<Response> {
    if (this.#isClosed) return Promise.reject(new MetastoreError('server-stopped'))
    const { stamps, node } = this.#parts
    if (node.isOutOfSpace && !options.caller.bypassesAuth) return rejectOnFullLog(node, options)
    const rejection = checkProposal(this.#parts, command, cost)
    if (rejection !== undefined) return Promise.reject(rejection)
    if (stamps.appliesTo(command)) {
      const ready = stamps.ready()
      if (ready !== undefined) return this.#stampLater(ready, command, options)
      stamps.add(command, options.caller, options.reason)
    }
    return this.#submit(command, options)
  }

  /** The wait is short and every write takes the same steps, so writes stay in order. */
  #stampLater<Response extends CommandResponse>(
    ready: Promise<void>,
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const { stamps, versions } = this.#parts
    const { caller, reason, signal } = options
    const proposed = ready.then(() => {
      if (signal?.aborted) throw writeCanceledError(signal.reason)
      // A member may have been added or downgraded meanwhile.
      const rejection = versions.rejectionOf(command)
      if (rejection !== undefined) throw rejection
      stamps.add(command, caller, reason)
      return this.#submit<Response>(command, options)
    })
    return abortable(proposed, signal, writeCanceledError)
  }

  #submit<Response extends CommandResponse>(
    command: Command,
    options: WriteOptions,
  ): Promise<Response> {
    const envelope = this.#encode(command)
    const rejection = this.#sizeErrorOf(command, envelope.bytes.length - proposalIdBytes, options)
    if (rejection !== undefined) return Promise.reject(rejection)
    const proposed = new ProposedWrite(command, options, this.#nextAttempt)
    const turn = isOwnWrite(command, options) ? { ...options, client: memberClient } : options
    return this.#parts.node.propose(envelope, proposed, turn) as Promise<Response>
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
    this.#parts.applyTurns.close()
  }

  #encode(command: Command): Envelope {
    // The writer fills its buffer back to front.
    const writer = this.#writer.begin()
    Command.write(command, writer)
    writer.raw(idPlaceholder)
    return { bytes: writer.finish() }
  }
}
