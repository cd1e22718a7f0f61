import { abortable, writeCanceledError } from '../../base/async/cancel-signal.js'
import type { Claimant } from '../../base/budgets/fair-budget.js'
import type { MemoryBudget } from '../../base/budgets/memory-budget.js'
import type { Caller } from '../../base/caller.js'
import { type ByteString, prefixEnd, toByteString } from '../../base/encoding/bytes.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { type Clock, pause } from '../../base/time/clock.js'
import type { RaftNode } from '../../consensus/driver/index.js'
import { schemaBytesOf } from '../../domain/rules/schema-bytes.js'
import type { SchemaChecker, SchemaVerdict } from '../../domain/rules/schema-checker.js'
import {
  type ChangeRule,
  type ChangeRuleRequest,
  Command,
  CommandHeader,
  type PrefixSchema,
} from '../../wire/index.js'
import type { ReadBudget } from '../kv/read-budget.js'
import { makeRequire } from '../membership/members.js'
import {
  digestOfSchema,
  digestOfSettings,
  type Rule,
  readSettings,
  singleKey,
  type WritePlan,
} from '../mvcc/index.js'
import { rulesVersion } from '../mvcc/release.js'
import { permissionForRule } from '../mvcc/rules/change-rule.js'
import { estimateCost } from '../proposal-rules/apply-cost.js'
import type { ReplicatedState } from '../replicated-state.js'
import { type Effect, effectOf } from './edited-settings.js'
import { Holds, holdMsFor } from './holds.js'
import { enclosingPrefixes, Lanes, type LaneWrite } from './lanes.js'
import { onlyDeletedKey, Releases } from './releases.js'
import { noValidator, violationError } from './rule-errors.js'
import { type PlannedCheck, SettingsChecks } from './settings-checks.js'
import { Turns } from './turns.js'
import { type QueuedWrite, WaitingRoom } from './waiting-room.js'
import { WriteRates } from './write-rate.js'
import { writesOnlyClientKeys, writtenKeys } from './written-keys.js'

const maxAttempts = 20
/** For the writes that were proposed before a hold began. Each lost race adds as much. */
const settleMs = 20

interface WriteOptions extends Claimant {
  readonly caller: Caller
  /** An earlier attempt of the request has taken its tokens. */
  readonly isPaced?: boolean
}

interface Judgement {
  readonly prefix: ByteString
  readonly verdict: SchemaVerdict
  readonly isStored: boolean
}

interface Validation {
  /** Selects the schemas to check, by their prefix. Default: all. */
  readonly includes?: (prefix: ByteString) => boolean
  readonly passed?: WritePlan | undefined
}

interface Race<Response> {
  /** Precedes each attempt. */
  readonly wait: (lostRaces: number) => Promise<void>
  readonly attempt: (holdAll: () => Promise<void>) => Promise<Response>
}

export interface RuleGateParts {
  readonly state: Pick<ReplicatedState, 'keyValues'>
  readonly node: Pick<RaftNode, 'readIndex'>
  readonly reads: Pick<ReadBudget, 'run' | 'scan'>
  readonly budget: MemoryBudget
  readonly clock: Clock
  readonly memberId: bigint
  /** Owned by the gate. */
  readonly checker: SchemaChecker | undefined
}

/** A write under a prefix with a rule. */
export interface GatedWrite<Response> {
  readonly command: Command
  readonly sizeBytes: number
  readonly options: WriteOptions
  /** Proposes the command, or a copy of it with an approval. */
  readonly submit: (command: Command) => Promise<Response>
}

/**
 * The proposer's part of the rules: it paces writes, and validates them against schemas. Apply
 * accepts an edit under a schema only with an approval from here that is still current.
 */
export class RuleGate {
  readonly #parts: RuleGateParts
  readonly #rates: WriteRates
  readonly #lanes: Lanes
  readonly #turns: Turns
  readonly #holds: Holds
  readonly #releases: Releases
  readonly #checks: SettingsChecks
  readonly #paced = new WeakSet<Command>()
  #isClosed = false

  constructor(parts: RuleGateParts) {
    const { state, budget, clock, memberId } = parts
    const { rules } = state.keyValues
    const room = new WaitingRoom(budget.requests.capacity)
    const rateOf = (prefix: ByteString) => rules.get(prefix)?.quota?.writesPerSecond ?? 0
    this.#parts = parts
    this.#checks = new SettingsChecks(budget.requests.capacity / 2)
    this.#rates = new WriteRates({ clock, room, rateOf })
    this.#lanes = new Lanes(room)
    this.#turns = new Turns(clock, memberId)
    this.#holds = new Holds(clock, room)
    this.#releases = new Releases(state.keyValues)
    rules.onAttempt((attempt) => this.#turns.record(attempt))
    rules.onSchemaAttempt((attempt) => this.#holds.record(attempt))
  }

  /** Whether the command must go through {@link pass}. Apply alone enforces a limit on bytes. */
  appliesTo(command: Command): boolean {
    return this.#rulesOf(command).some(needsProposer) || this.#holds.covers(command)
  }

  /** Whether the command has taken its tokens, so that a retry of its request needs none. */
  hasPaced(command: Command): boolean {
    return this.#paced.has(command)
  }

  /** The writes that wait for the prefix's rate limit. */
  waitingWrites(prefix: ByteString): number {
    return this.#rates.waitingWrites(prefix)
  }

  /**
   * Submits a write once the rules allow it.
   * @throws MetastoreError `prefix-queue-full`, `schema-violation`, `schema-check-failed`,
   * `schema-conflict`, and the errors of a permission check, a read index and `submit`
   */
  pass<Response>(write: GatedWrite<Response>): Promise<Response> {
    return abortable(this.#pass(write), write.options.signal, writeCanceledError)
  }

  /** Like {@link pass}, for a write that apply has rejected because it had no approval. */
  approve<Response>(write: GatedWrite<Response>): Promise<Response> {
    return abortable(this.#approve(write), write.options.signal, writeCanceledError)
  }

  /**
   * Validates a write without submitting it. That leaves no trace, so unlike a write it is judged only
   * by the schemas whose whole prefix the caller may read. It pays the rates and queues like a write.
   * @throws as {@link pass}
   */
  rehearse(write: GatedWrite<unknown>): Promise<void> {
    return abortable(this.#rehearse(write), write.options.signal, writeCanceledError)
  }

  /**
   * Submits a new schema if the stored settings match it. If a write comes first, the members hold
   * back further ones for the next attempt.
   * @throws MetastoreError `invalid-rule`, and as {@link pass}
   */
  setSchema<Response>(
    request: ChangeRuleRequest & { readonly setSchema: PrefixSchema },
    options: WriteOptions,
    submit: (change: ChangeRule) => Promise<Response>,
  ): Promise<Response> {
    const { state, reads, clock } = this.#parts
    const { setSchema: schema } = request
    const prefix = toByteString(request.prefix)
    const schemaDigest = digestOfSchema(schema)
    const sizeBytes = schemaBytesOf(schema)
    const read = async () => {
      const settings = await reads.scan((share) => {
        // An owner may have lost the prefix during the wait, and the verdict reveals its values.
        state.keyValues.auth.require(options.caller, permissionForRule(request))
        return state.keyValues.compare(readSettings, prefix, share)
      }, options)
      return {
        checks: [{ request: { prefix, schema, schemaDigest, settings, isNew: true } }] as const,
      }
    }
    const attempt = async () => {
      const startMs = clock.nowMs()
      using held = await this.#checks.hold(read, options)
      const [{ request: check }] = held.checks
      const verdict = await this.#checkerOf(prefix).check(check, options)
      this.#requireValid({ prefix, verdict, isStored: true }, options)
      const settingsDigest = digestOfSettings(check.settings)
      return submit({ request, settingsDigest, holdMs: holdMsFor(clock.nowMs() - startMs) })
    }
    // It waits for no member's turn, because that member's write may be waiting for it.
    const wait = async (lostRaces: number) => {
      if (lostRaces > 0) await pause(clock, settleMs * lostRaces, options.signal)
    }
    const submitted = this.#inLanes([prefix], { ...options, sizeBytes }, { wait, attempt })
    return abortable(submitted, options.signal, writeCanceledError)
  }

  /**
   * Whether {@link setSchema} would reject a stored schema, whatever the settings.
   * @throws MetastoreError `schema-check-failed`
   */
  async wouldReject({ prefix, schema, schemaDigest }: Rule, claimant: Claimant): Promise<boolean> {
    if (schema === undefined) return false
    try {
      const request = { prefix, schema, schemaDigest, settings: [], isNew: true }
      await this.#parts.checker?.check(request, claimant)
      return false
    } catch (error) {
      if (hasCode(error, 'invalid-rule')) return true
      throw error
    }
  }

  /** Rejects all waiting writes. Idempotent. */
  async close(): Promise<void> {
    this.#isClosed = true
    const error = new MetastoreError('server-stopped')
    this.#rates.rejectWaiting(error)
    this.#lanes.rejectWaiting(error)
    this.#turns.clear()
    this.#holds.close()
    await this.#parts.checker?.close()
  }

  async #pass<Response>(write: GatedWrite<Response>): Promise<Response> {
    const { command, options } = write
    await this.#authorize(write)
    try {
      return await this.#passQueues(write)
    } catch (error) {
      if (!hasCode(error, 'prefix-queue-full') || onlyDeletedKey(command) === undefined) throw error
      // A release needs no lane, and this member may have yet to apply its key.
      await this.#parts.node.readIndex(options)
      using release = await this.#releases.claim(command)
      if (release === undefined) throw error
      return await write.submit(command)
    }
  }

  async #rehearse(write: GatedWrite<unknown>): Promise<void> {
    const { command, options, sizeBytes } = write
    await this.#authorize(write)
    const prefixes = this.#schemasOf(command)
      .map(({ prefix }) => prefix)
      .filter((prefix) => this.#mayRead(options, prefix))
    if (prefixes.length === 0) return
    await this.#takeTokens(write, false)
    await estimateCost(this.#parts, command, options)
    await this.#lanes.run(prefixes, { ...options, sizeBytes }, async (holdAll) => {
      await holdAll()
      await this.#validate(write, { includes: (prefix) => prefixes.includes(prefix) })
    })
  }

  /** Writes that need not wait take the same steps, so they stay in order. */
  async #passQueues<Response>(write: GatedWrite<Response>): Promise<Response> {
    const { command, options } = write
    using release = await this.#releases.claim(command)
    const isExempt = options.isPaced === true || command.header?.bypassesPrefixQuotas === true
    if (!isExempt) await this.#takeTokens(write, release !== undefined)
    // Finding its effect runs its compares and reads its kept values, so the limits come first.
    await estimateCost(this.#parts, command, options)
    if (this.#holds.covers(command)) await this.#waitForHolds(write)
    const effect = await this.#effectOf(write)
    return await (this.#needsLanes(command, effect) ? this.#approve(write) : write.submit(command))
  }

  /** Coordination keys do not affect the check of a new schema, so they need not wait. */
  async #waitForHolds({ command, options, sizeBytes }: GatedWrite<unknown>): Promise<void> {
    const { state, reads } = this.#parts
    const isExempt = await reads.scan(
      (share) => state.keyValues.compare(writesOnlyClientKeys, command, share),
      options,
    )
    if (!isExempt) await this.#holds.wait(command, { ...options, sizeBytes })
  }

  async #takeTokens(
    { command, options, sizeBytes }: GatedWrite<unknown>,
    isFree: boolean,
  ): Promise<void> {
    const queued = { ...options, sizeBytes }
    // Inner prefixes come first, so that writes which they hold back use no tokens of an outer one.
    for (const { prefix } of this.#rulesOf(command).toReversed()) {
      this.#requireOpen()
      await (isFree ? undefined : this.#rates.take(prefix, queued))
    }
    this.#paced.add(command)
  }

  /** An unauthorized caller must take no token, and learn nothing from a check. */
  async #authorize({ command, options }: GatedWrite<unknown>): Promise<void> {
    try {
      this.#admit(command)
    } catch {
      // This member may lag.
      await this.#parts.node.readIndex(options)
      this.#admit(command)
    }
  }

  #admit(command: Command): void {
    this.#parts.state.keyValues.auth.admit(command, { skipsLeases: true })
  }

  /** Judged by this member's state, so that locks and other coordination keys need no lane. */
  async #effectOf({ command, options }: GatedWrite<unknown>): Promise<Effect> {
    const { state, reads } = this.#parts
    const rules = this.#schemasOf(command)
    if (rules.length === 0) return 'client-keys'
    return reads.scan(
      (share) => state.keyValues.compare(effectOf, { command, rules }, share),
      options,
    )
  }

  /** A write that changes nothing now may do so after the writes in a lane, so it must follow them. */
  #needsLanes(command: Command, effect: Effect): boolean {
    if (effect === 'edits') return true
    const busy = this.#schemasOf(command).filter(({ prefix }) => this.#lanes.isBusy(prefix))
    if (busy.length === 0) return false
    if (effect === 'no-edits-yet') return true
    const keys = writtenKeys(command)
    return busy.some(({ prefix }) => this.#lanes.mayChange(prefix, keys))
  }

  #approve<Response>(write: GatedWrite<Response>): Promise<Response> {
    const { memberId } = this.#parts
    const { command, options, sizeBytes } = write
    const prefixes = this.#schemasOf(command).map(({ prefix }) => prefix)
    const keys = writtenKeys(command)
    const enclosing = enclosingPrefixes(prefixes)
    const queued = { ...options, sizeBytes, keys }
    const attempt: Race<Response>['attempt'] = async (holdAll) => {
      // A slow inner schema must not hold up the other writes under an outer one.
      const includes = (prefix: ByteString) => !enclosing.includes(prefix)
      const passed = enclosing.length === 0 ? undefined : await this.#validate(write, { includes })
      await holdAll()
      const plan = await this.#validate(write, { passed })
      const approval = { revision: plan.revision, digest: plan.digest, memberId }
      const header = CommandHeader.create({ ...command.header, approval })
      const approved = Command.create({ ...command, header })
      makeRequire(approved, rulesVersion)
      // A hold may have begun while the write was in its lanes.
      if (this.#holds.covers(command)) await this.#holds.wait(command, queued, prefixes)
      return write.submit(approved)
    }
    const wait = () => this.#turns.wait(prefixes, options.signal)
    return this.#inLanes(prefixes, queued, { wait, attempt })
  }

  /** Returns the plan of a write that leaves valid settings. */
  async #validate(
    write: GatedWrite<unknown>,
    { includes = () => true, passed }: Validation,
  ): Promise<WritePlan> {
    const { state, reads } = this.#parts
    const { command, options } = write
    const scan = (readsAll: boolean) =>
      reads.scan((share) => {
        // Permissions and rules may have changed during the wait.
        this.#admit(command)
        const rules = this.#schemasOf(command).filter(({ prefix }) => includes(prefix))
        return state.keyValues.compare(
          (...read) => this.#checks.plan(read, { readsAll, passed }),
          { command, rules },
          share,
        )
      }, options)
    for (let readsAll = false; ; readsAll = true) {
      using held = await this.#checks.hold(() => scan(readsAll), options)
      if (await this.#runChecks(held.checks, options)) return held.plan
    }
  }

  /** Returns false if the checker lacks the earlier settings of a prefix. */
  async #runChecks(checks: readonly PlannedCheck[], options: WriteOptions): Promise<boolean> {
    for (const check of checks) {
      const { prefix } = check.rule
      const verdict = await this.#checks.run(this.#checkerOf(prefix), check, options)
      if (verdict === undefined) return false
      this.#requireValid({ prefix, verdict, isStored: false }, options)
    }
    return true
  }

  /** Repeats `attempt` on the current state while it loses races. Other failures may have had an effect. */
  #inLanes<Response>(
    prefixes: readonly ByteString[],
    write: LaneWrite,
    { wait, attempt }: Race<Response>,
  ): Promise<Response> {
    return this.#lanes.run(prefixes, write, async (holdAll) => {
      for (let attempts = 1; ; attempts++) {
        await wait(attempts - 1)
        await this.#catchUp(prefixes, write)
        try {
          return await attempt(holdAll)
        } catch (error) {
          if (!hasCode(error, 'schema-conflict') || attempts === maxAttempts) throw error
        }
      }
    })
  }

  async #catchUp(prefixes: readonly ByteString[], { signal }: QueuedWrite): Promise<void> {
    this.#requireOpen()
    try {
      await this.#parts.node.readIndex({ signal })
    } catch (error) {
      // Without a quorum, the waiting writes would time out one after another.
      if (!signal?.aborted) this.#lanes.rejectWaiting(error, prefixes)
      throw error
    }
  }

  #checkerOf(prefix: ByteString): SchemaChecker {
    const { checker } = this.#parts
    if (checker === undefined) throw noValidator(prefix)
    return checker
  }

  #requireValid({ prefix, verdict, isStored }: Judgement, options: WriteOptions): void {
    if (verdict.count === 0) return
    const mayRead = (key: ByteString | undefined) => this.#mayRead(options, prefix, key)
    throw violationError({ prefix, verdict, isStored, mayRead })
  }

  /** Whether the caller may read `key` or, without one, the whole prefix. */
  #mayRead({ caller }: WriteOptions, prefix: ByteString, key?: ByteString): boolean {
    const keys = key === undefined ? { start: prefix, end: prefixEnd(prefix) } : singleKey(key)
    return this.#parts.state.keyValues.auth.mayRead(caller, keys)
  }

  #rulesOf(command: Command): readonly Rule[] {
    return this.#parts.state.keyValues.rules.touchedBy(command)
  }

  #schemasOf(command: Command): readonly Rule[] {
    return this.#rulesOf(command).filter(({ schema }) => schema !== undefined)
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new MetastoreError('server-stopped')
  }
}

function needsProposer({ schema, quota }: Rule): boolean {
  return schema !== undefined || (quota !== undefined && quota.writesPerSecond > 0)
}
