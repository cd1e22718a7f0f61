import { MetastoreError } from '../../../base/errors/errors.js'
import { isOlder } from '../../../base/version.js'
import {
  Alarm,
  AlarmAction,
  type AlarmRequest,
  AlarmResponse,
  AlarmType,
  type ChangeAuth,
  ChangeAuthResponse,
  ChangeMembersResponse,
  type Command,
  type CompactionRequest,
  CompactionResponse,
  type DeleteRangeRequest,
  DeleteRangeResponse,
  type Event,
  type ExpiredGrant,
  type GrantToken,
  GrantTokenResponse,
  type LeaseCheckpointRequest,
  LeaseCheckpointResponse,
  type LeaseGrantRequest,
  LeaseGrantResponse,
  type LeaseRevokeRequest,
  LeaseRevokeResponse,
  PublishMemberResponse,
  type PutRequest,
  PutResponse,
  ResponseHeader,
  type RollbackRequest,
  RollbackResponse,
  type SetClusterVersion,
  SetClusterVersionResponse,
  type SetDowngrade,
  SetDowngradeResponse,
  type SetQuota,
  SetQuotaResponse,
  StopCorruptMemberResponse,
  type TxnResponse,
} from '../../../wire/index.js'
import type { AlarmTable } from '../alarm-table.js'
import type { AuthTable } from '../auth/auth-table.js'
import { KeySet } from '../key-set.js'
import { encodeLease, type LeaseTable } from '../lease-table.js'
import { changeMembers, publishMember } from '../member-record.js'
import type { Readable } from '../reads/range.js'
import { Rejection } from '../rejection.js'
import { clusterVersion, namedGrantsVersion } from '../release.js'
import { clusterVersionRow, downgradeRow, leaseRow } from '../rows/rows.js'
import { costOf, storedBytes } from '../space.js'
import type { Steps } from '../steps.js'
import { planRollback, requireUnchanged } from './rollback-plan.js'
import type { Stage } from './stage.js'
import { executeTxn } from './txn.js'
import type { WriteTransaction } from './write-transaction.js'

/** Command responses. Their headers contain only the revision. */
export type CommandResponse =
  | PutResponse
  | DeleteRangeResponse
  | TxnResponse
  | CompactionResponse
  | LeaseGrantResponse
  | LeaseRevokeResponse
  | LeaseCheckpointResponse
  | PublishMemberResponse
  | ChangeMembersResponse
  | SetClusterVersionResponse
  | AlarmResponse
  | StopCorruptMemberResponse
  | SetDowngradeResponse
  | SetQuotaResponse
  | ChangeAuthResponse
  | GrantTokenResponse
  | RollbackResponse

export interface CommandContext {
  readonly stage: Stage
  readonly leases: LeaseTable
  readonly alarms: AlarmTable
  readonly auth: AuthTable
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
  /** Only if the command set it. */
  readonly quota?: SetQuota
}

/**
 * Whether applying the command may have to wait for the disk. If so, use {@link applyCommand}, otherwise {@link
 * applyAtOnce}.
 */
export function mayWait({ txn, deleteRange, leaseRevoke, rollback }: Command): boolean {
  return (txn ?? deleteRange ?? leaseRevoke ?? rollback) !== undefined
}

/**
 * Applies one command.
 * @throws Rejection, leaving everything unchanged except what a transaction has staged
 */
export function* applyCommand(context: CommandContext, command: Command): Steps<CommandResult> {
  if (command.txn !== undefined) {
    const { write, readable } = context
    return { response: yield* executeTxn({ reader: write, write, readable }, command.txn) }
  }
  if (command.deleteRange !== undefined) {
    return { response: yield* deleteRange(context, command.deleteRange) }
  }
  if (command.leaseRevoke !== undefined) {
    return { response: yield* revoke(context, command.leaseRevoke, command.header?.expiredGrant) }
  }
  if (command.rollback !== undefined)
    return { response: yield* rollBack(context, command.rollback) }
  return applyAtOnce(context, command)
}

/** As {@link applyCommand}, without the cost of a generator. */
export function applyAtOnce(context: CommandContext, command: Command): CommandResult {
  if (command.put !== undefined) return { response: put(context, command.put) }
  if (command.leaseGrant !== undefined) return { response: grant(context, command.leaseGrant) }
  if (command.leaseCheckpoint !== undefined) {
    return { response: checkpoint(context, command.leaseCheckpoint) }
  }
  if (command.compaction !== undefined) return compact(context, command.compaction)
  if (command.setQuota !== undefined) return setQuota(context, command.setQuota)
  if (command.publishMember !== undefined) {
    publishMember(context.stage, command.publishMember)
    return { response: PublishMemberResponse.create({ header: header(context) }) }
  }
  if (command.changeMembers !== undefined) {
    changeMembers(context.stage, command.changeMembers)
    for (const { memberId, removed } of command.changeMembers.members) {
      if (removed && context.alarms.stop(memberId)) {
        context.alarms.end(context.stage, { kind: AlarmType.CORRUPT, memberId })
      }
    }
    return { response: ChangeMembersResponse.create({ header: header(context) }) }
  }
  if (command.setClusterVersion !== undefined) {
    return { response: setClusterVersion(context, command.setClusterVersion) }
  }
  if (command.alarm !== undefined) return { response: changeAlarm(context, command.alarm) }
  if (command.stopCorruptMember !== undefined) {
    const { memberId } = command.stopCorruptMember
    const alarm = Alarm.create({ kind: AlarmType.CORRUPT, memberId, memberStops: true })
    context.alarms.raise(context.stage, alarm)
    return { response: StopCorruptMemberResponse.create({ header: header(context) }) }
  }
  if (command.setDowngrade !== undefined) {
    return { response: setDowngrade(context, command.setDowngrade) }
  }
  if (command.changeAuth !== undefined) {
    return { response: changeAuth(context, command.changeAuth) }
  }
  if (command.grantToken !== undefined) {
    return { response: grantToken(context, command.grantToken) }
  }
  throw new MetastoreError(
    'program-too-old',
    'the log contains a command that this version of metastore does not support: upgrade metastore',
  )
}

function header(context: CommandContext): ResponseHeader {
  return ResponseHeader.create({ revision: context.write.revision })
}

function put(context: CommandContext, request: PutRequest): PutResponse {
  const prevKv = context.write.put(request)
  return PutResponse.create({ header: header(context), prevKv })
}

function* deleteRange(
  context: CommandContext,
  request: DeleteRangeRequest,
): Steps<DeleteRangeResponse> {
  const { deleted, prevKvs } = yield* context.write.deleteRange(request)
  return DeleteRangeResponse.create({ header: header(context), deleted, prevKvs })
}

/** Every check precedes the first write, so a rejected rollback changes nothing. */
function* rollBack(context: CommandContext, request: RollbackRequest): Steps<RollbackResponse> {
  const { write, readable } = context
  yield* requireUnchanged(write, readable, request)
  const { writes, cost, summary } = yield* planRollback(write, readable, request)
  const rejection = cost === 0 ? undefined : rejectionOfGrowth(context, cost)
  if (rejection !== undefined) throw rejection
  yield* write.writeKeys(writes)
  return RollbackResponse.create({ ...summary, header: header(context) })
}

function grant(context: CommandContext, request: LeaseGrantRequest): LeaseGrantResponse {
  if (context.leases.get(request.id) !== undefined) throw new Rejection('lease-exists')
  // Before that version, older members may apply this entry too, and all members must write the same row.
  const grantIndex = isOlder(context.requiredVersion, namedGrantsVersion)
    ? undefined
    : context.index
  const lease = { id: request.id, ttlSeconds: request.ttl, remainingSeconds: undefined, grantIndex }
  context.stage.set(leaseRow(request.id), encodeLease(lease))
  context.leases.grant(lease)
  return LeaseGrantResponse.create({
    header: header(context),
    id: request.id,
    ttl: request.ttl,
  })
}

/** Stores the remaining time of leases; 0 deletes a checkpoint. Leases that no longer exist are skipped. */
function checkpoint(
  context: CommandContext,
  { checkpoints }: LeaseCheckpointRequest,
): LeaseCheckpointResponse {
  for (const { id, remainingTtl } of checkpoints) {
    const known = context.leases.get(id)
    if (known === undefined) continue
    const remainingSeconds = remainingTtl > 0 ? remainingTtl : undefined
    const lease = { ...known, remainingSeconds }
    context.stage.set(leaseRow(id), encodeLease(lease))
    context.leases.checkpoint(lease)
  }
  return LeaseCheckpointResponse.create({ header: header(context) })
}

/** Deletes the lease and its keys, in key order and in one revision. */
function* revoke(
  context: CommandContext,
  request: LeaseRevokeRequest,
  expired: ExpiredGrant | undefined,
): Steps<LeaseRevokeResponse> {
  const { grantIndex = 0 } = context.leases.require(request.id)
  if (expired !== undefined && expired.grantIndex !== grantIndex)
    throw new Rejection('lease-not-found')
  yield* context.write.deleteKeys(context.write.index.attached.of(request.id))
  context.stage.delete(leaseRow(request.id))
  context.leases.remove(request.id)
  clearQuotaAlarms(context)
  return LeaseRevokeResponse.create({ header: header(context) })
}

/**
 * The cluster version never decreases, even if a member joins or restarts with an older release.
 */
function setClusterVersion(
  context: CommandContext,
  { version }: SetClusterVersion,
): SetClusterVersionResponse {
  const present = clusterVersion(context.stage)
  if (present === undefined || isOlder(present, version)) {
    context.stage.set(clusterVersionRow, Buffer.from(version))
  }
  return SetClusterVersionResponse.create({ header: header(context) })
}

/** The response lists the alarm if it was activated or deactivated. */
function changeAlarm(context: CommandContext, request: AlarmRequest): AlarmResponse {
  const { stage, alarms } = context
  const { memberId, alarm: kind } = request
  const isRaised = request.action === AlarmAction.ACTIVATE
  if (isRaised) alarms.raise(stage, Alarm.create({ memberId, kind }))
  const isAffected = isRaised ? kind !== AlarmType.NONE : alarms.end(stage, { memberId, kind })
  return AlarmResponse.create({
    header: header(context),
    alarms: isAffected ? [{ memberId, alarm: kind }] : [],
  })
}

function setQuota(context: CommandContext, quota: SetQuota): CommandResult {
  clearQuotaAlarms({ ...context, quota })
  return { response: SetQuotaResponse.create({ header: header(context) }), quota }
}

/** Clears quota alarms once enough space is free. */
function clearQuotaAlarms(context: CommandContext): void {
  const { alarms, stage } = context
  if (alarms.all.length > 0) alarms.endAwaiting(stage, freeBytes(context))
}

/** Remaining quota. */
function freeBytes({ quota, write, leases, readable }: CommandContext): number {
  if (quota.bytes === 0) return Number.POSITIVE_INFINITY
  return quota.bytes - storedBytes(write.index, leases, readable.compactedRevision)
}

function setDowngrade(
  context: CommandContext,
  { targetVersion }: SetDowngrade,
): SetDowngradeResponse {
  if (targetVersion === '') context.stage.delete(downgradeRow)
  else context.stage.set(downgradeRow, Buffer.from(targetVersion))
  return SetDowngradeResponse.create({ header: header(context) })
}

function changeAuth(context: CommandContext, request: ChangeAuth): ChangeAuthResponse {
  context.auth.change(context.stage, request)
  return ChangeAuthResponse.create({ header: header(context) })
}

function grantToken(
  context: CommandContext,
  { user, tokenPrefix }: GrantToken,
): GrantTokenResponse {
  const token = `${tokenPrefix}.${context.index}`
  context.auth.grantToken(user, token)
  return GrantTokenResponse.create({ header: header(context), token })
}

function compact(context: CommandContext, request: CompactionRequest): CommandResult {
  const { revision, compactedRevision } = context.readable
  if (request.revision <= compactedRevision) throw new Rejection('compacted')
  if (request.revision > revision) throw new Rejection('future-revision')
  const after = { ...context, readable: { revision, compactedRevision: request.revision } }
  if (freeBytes(after) > freeBytes(context)) clearQuotaAlarms(after)
  return {
    response: CompactionResponse.create({ header: header(context) }),
    compactedRevision: request.revision,
  }
}

/**
 * An alarm clears once the rejected write would fit, or once this fraction of the quota is free.
 */
const mostAwaited = 0.1

/**
 * Checks a command against alarms and the quota. CORRUPT blocks all changes, and NOSPACE blocks
 * growth. A command that would exceed the quota raises NOSPACE and is rejected, unless its header
 * has `bypassesQuota`.
 */
export function rejectionOf(context: CommandContext, command: Command): Rejection | undefined {
  const { alarms, quota } = context
  if (quota.bytes === 0 && alarms.all.length === 0) return undefined
  if (alarms.forbidChanges && changesData(command)) return new Rejection('cluster-corrupt')
  const cost = costOf(command)
  if (cost === 0 || command.header?.bypassesQuota === true) return undefined
  return rejectionOfGrowth(context, cost)
}

function rejectionOfGrowth(context: CommandContext, cost: number): Rejection | undefined {
  const { alarms, quota, stage } = context
  if (alarms.has(AlarmType.NOSPACE)) return new Rejection('no-space')
  if (cost < freeBytes(context)) return undefined
  const awaitedBytes = Math.max(1, Math.floor(Math.min(cost, quota.bytes * mostAwaited)))
  const alarm = {
    kind: AlarmType.NOSPACE,
    memberId: quota.memberId,
    awaitedBytes: quota.alarmStays ? 0 : awaitedBytes,
  }
  alarms.raise(stage, Alarm.create(alarm))
  return new Rejection('no-space')
}

function changesData(command: Command): boolean {
  const { put, deleteRange, txn, compaction, leaseGrant, leaseRevoke } = command
  const request = put ?? deleteRange ?? txn ?? compaction ?? leaseGrant ?? leaseRevoke
  return (request ?? command.rollback) !== undefined
}

export interface Compaction {
  readonly revision: number
  /** The previous compacted revision, or -1. */
  readonly previousRevision: number
}

/** The effect of one entry. */
export interface ApplyOutcome {
  /** An error is a {@link Rejection}, or `response-too-large` for a write that was still applied. */
  readonly response: CommandResponse | MetastoreError
  /** The current revision after the entry. */
  readonly revision: number
  /** The number of {@link events}. */
  readonly eventCount: number
  /** A superset of the event keys. Much cheaper to compute than the events of a large deletion. */
  readonly affectedKeys: KeySet
  /** Built lazily. Read it in the same tick as the commit, while the rows still exist. */
  readonly events: readonly Event[]
  readonly compaction?: Compaction | undefined
}

export class Outcome implements ApplyOutcome {
  readonly response: CommandResponse | MetastoreError
  readonly revision: number
  readonly compaction: Compaction | undefined
  #made: readonly Event[] | undefined = undefined
  readonly #write: WriteTransaction | undefined

  constructor(
    response: CommandResponse | MetastoreError,
    revision: number,
    write: WriteTransaction | undefined,
    compaction?: Compaction,
  ) {
    this.response = response
    this.revision = revision
    this.#write = write
    this.compaction = compaction
  }

  get eventCount(): number {
    return this.#write?.eventCount ?? 0
  }

  get affectedKeys(): KeySet {
    return this.#write?.affectedKeys() ?? new KeySet()
  }

  get events(): readonly Event[] {
    this.#made ??= this.#write?.events() ?? []
    return this.#made
  }
}
