import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { isOlder } from '../../base/version.js'
import { type Command, RevisionKind } from '../../wire/index.js'
import type { AuthTable } from './auth/auth-table.js'
import { rejectionOf, requestOf, specOf } from './commands/command-rules.js'
import type { CommandContext, CommandResult } from './commands/command-spec.js'
import { type ApplyOutcome, Outcome } from './commands/outcome.js'
import type { PrefixReservation } from './prefix-reservation.js'
import { Rejection } from './rejection.js'
import { historyVersion, type Release, requireVersion } from './release.js'
import type { InfoTable } from './revision-info/info-table.js'
import type { RevisionGaps } from './rows/revision-gaps.js'
import { requiredVersionRow } from './rows/rows.js'
import { applyUnderRules, bindsApply } from './rules/admit-write.js'
import type { RuleTable } from './rules/rule-table.js'
import { runSteps, type Steps } from './steps.js'
import type { AppliedMeta } from './stored-state.js'
import type { AlarmTable } from './tables/alarm-table.js'
import { scanTooLarge } from './writes/scan-meter.js'
import { type WriteParts, WriteTransaction } from './writes/write-transaction.js'

interface EntryApplierParts {
  readonly writeParts: WriteParts
  readonly alarms: AlarmTable
  readonly auth: AuthTable
  readonly rules: RuleTable
  readonly infos: InfoTable
  readonly reservation: PrefixReservation
  readonly release: Release
  readonly onRequiredVersion: ((version: string) => void) | undefined
}

/** Runs the commands of log entries and stages their changes, which its owner commits. */
export class EntryApplier {
  readonly #parts: EntryApplierParts
  #staged: AppliedMeta
  #requiredVersion: string
  #gaps: RevisionGaps
  /** The stage's write count before the current entry, and after its admission. */
  #writesBefore = 0
  #writesOnAdmission = 0

  constructor(
    parts: EntryApplierParts,
    applied: AppliedMeta,
    requiredVersion: string,
    gaps: RevisionGaps,
  ) {
    this.#parts = parts
    this.#staged = applied
    this.#requiredVersion = requiredVersion
    this.#gaps = gaps
  }

  get staged(): AppliedMeta {
    return this.#staged
  }

  get gaps(): RevisionGaps {
    return this.#gaps
  }

  get requiredVersion(): string {
    return this.#requiredVersion
  }

  /**
   * Stages one entry; `command` is undefined for an empty entry. Call serially, in log order. The
   * response omits keys unless a local caller is waiting for it (`isAwaited`).
   * @throws MetastoreError on corrupt data, a violated invariant or an entry that needs a newer
   * release. The member must then stop.
   */
  apply(
    index: number,
    term: number,
    command: Command | undefined,
    isAwaited: boolean,
  ): ApplyOutcome | undefined | Promise<ApplyOutcome> {
    const { appliedIndex } = this.#staged
    invariant(
      index === appliedIndex + 1,
      `entry ${index} must directly follow entry ${appliedIndex}`,
    )
    if (command === undefined) {
      this.#staged = { ...this.#staged, appliedIndex: index, appliedTerm: term }
      return undefined
    }
    const { stage } = this.#parts.writeParts
    this.#writesBefore = stage.writeCount
    const { header } = command
    if (header !== undefined && header.requiredVersion !== '') {
      this.#require(header.requiredVersion, index)
    }
    if (command.stamp !== undefined && !this.#parts.infos.isRecording)
      this.#require(historyVersion, index)
    const context = this.#newContext(index, isAwaited)
    try {
      this.#parts.auth.admit(command)
      this.#parts.reservation.admit(command)
      this.#writesOnAdmission = stage.writeCount
      const table = this.#parts.rules
      const rules = table.touchedBy(command)
      // CORRUPT rejects the write below, before it reads anything.
      if (rules.length > 0 && rules.some(bindsApply) && !context.alarms.forbidChanges) {
        const steps = applyUnderRules(context, { table, command, rules }, run(context, command))
        return runSteps(this.#applyInSteps(term, context, command, steps))
      }
      const rejection = rejectionOf(context, command)
      if (rejection !== undefined) throw rejection
      const { apply, applyInSteps } = specOf(command)
      const request = requestOf(command)
      if (apply !== undefined)
        return this.#applied(term, context, command, apply(context, request, command))
      return runSteps(
        this.#applyInSteps(term, context, command, applyInSteps(context, request, command)),
      )
    } catch (error) {
      return this.#rejected(index, term, error)
    }
  }

  /**
   * Records the version that an entry requires, so that older releases do not open the resulting
   * state.
   */
  #require(version: string, index: number): void {
    if (!isOlder(this.#requiredVersion, version)) return
    // Report it even if this release is too old: the entry is committed, so a restart would fail on
    // it too.
    this.#parts.onRequiredVersion?.(version)
    requireVersion(this.#parts.release.version, version, `entry ${index}`)
    this.#requiredVersion = version
    this.#parts.writeParts.stage.set(requiredVersionRow, Buffer.from(version))
  }

  *#applyInSteps(
    term: number,
    context: CommandContext,
    command: Command,
    steps: Steps<CommandResult>,
  ): Steps<ApplyOutcome> {
    try {
      return this.#applied(term, context, command, yield* steps)
    } catch (error) {
      return this.#rejected(context.index, term, error)
    }
  }

  #newContext(index: number, isAwaited: boolean): CommandContext {
    const readable = this.#staged
    const { alarms, auth, rules, writeParts } = this.#parts
    const { stage, leases } = writeParts
    const write = new WriteTransaction(writeParts, readable.revision, isAwaited)
    const { quota } = readable
    const requiredVersion = this.#requiredVersion
    return { stage, leases, alarms, auth, rules, index, write, readable, quota, requiredVersion }
  }

  #applied(
    term: number,
    { index, write, readable, quota: before }: CommandContext,
    command: Command,
    { response, compactedRevision, gaps, quota = before }: CommandResult,
  ): ApplyOutcome {
    const revision = gaps?.latest?.next ?? write.revision
    if (gaps !== undefined) {
      this.#gaps = gaps
      this.#parts.infos.add(revision, 1, RevisionKind.UNKNOWN, undefined)
    } else if (revision > readable.revision) {
      const kind = specOf(command).revision?.kind(command)
      invariant(kind !== undefined, 'a command created a revision that its row does not declare')
      this.#parts.infos.add(revision, write.eventCount, kind, command.stamp)
    }
    if (compactedRevision !== undefined) this.#parts.rules.compacted()
    const previousRevision = readable.compactedRevision
    this.#staged = {
      appliedIndex: index,
      appliedTerm: term,
      revision,
      compactedRevision: compactedRevision ?? previousRevision,
      quota,
    }
    const compaction =
      compactedRevision === undefined
        ? undefined
        : { revision: compactedRevision, previousRevision }
    const result = write.isResponseTooLarge ? responseErrorOf(write) : response
    const outcome = new Outcome(result, revision, write, compaction)
    // Other commands, such as a compaction, can change the state without staging a row.
    if (write.eventCount === 0)
      outcome.changedNothing = this.#stagedNothing && specOf(command).revision !== undefined
    // Admission looks at branches that are not taken, too.
    else if (this.#writesOnAdmission === this.#writesBefore) outcome.responseOfWrites = response
    return outcome
  }

  get #stagedNothing(): boolean {
    return this.#parts.writeParts.stage.writeCount === this.#writesBefore
  }

  /** @throws `error` unless it is a {@link Rejection} */
  #rejected(index: number, term: number, error: unknown): ApplyOutcome {
    if (!(error instanceof Rejection)) throw error
    this.#staged = { ...this.#staged, appliedIndex: index, appliedTerm: term }
    const outcome = new Outcome(error, this.#staged.revision, undefined)
    outcome.changedNothing = this.#stagedNothing
    return outcome
  }
}

function responseErrorOf({ eventCount }: WriteTransaction): MetastoreError {
  if (eventCount > 0) return new MetastoreError('response-too-large')
  return scanTooLarge('return more than a response can hold')
}

/** Checks the alarms and runs the handler. Most writes do the same inline, without a generator. */
function* run(context: CommandContext, command: Command): Steps<CommandResult> {
  const rejection = rejectionOf(context, command)
  if (rejection !== undefined) throw rejection
  const { apply, applyInSteps } = specOf(command)
  const request = requestOf(command)
  if (apply !== undefined) return apply(context, request, command)
  return yield* applyInSteps(context, request, command)
}
