import { emptyBuffer } from '../../../base/encoding/bytes.js'
import { isOlder } from '../../../base/version.js'
import {
  Alarm,
  AlarmAction,
  type AlarmRequest,
  AlarmResponse,
  AlarmType,
  type ChangeAuth,
  ChangeAuthResponse,
  type ChangeMembers,
  ChangeMembersResponse,
  type Command,
  type CompactionRequest,
  CompactionResponse,
  type DeleteRangeRequest,
  type GrantToken,
  GrantTokenResponse,
  type LeaseCheckpointRequest,
  LeaseCheckpointResponse,
  type LeaseGrantRequest,
  LeaseGrantResponse,
  type LeaseRevokeRequest,
  LeaseRevokeResponse,
  type PublishMember,
  PublishMemberResponse,
  type PutRequest,
  PutResponse,
  type RaiseRevision,
  RaiseRevisionResponse,
  ResponseHeader,
  type RevokeToken,
  RevokeTokenResponse,
  type RollbackRequest,
  RollbackResponse,
  type SetClusterVersion,
  SetClusterVersionResponse,
  type SetDowngrade,
  SetDowngradeResponse,
  type SetQuota,
  SetQuotaResponse,
  type StopCorruptMember,
  StopCorruptMemberResponse,
  type TxnRequest,
} from '../../../wire/index.js'
import {
  rememberRemovalByOwner,
  rememberRemovedUser,
  rememberRemovedUsersOf,
} from '../auth/removed-users.js'
import { Rejection } from '../rejection.js'
import { clusterVersion } from '../release.js'
import { RevisionGaps } from '../rows/revision-gaps.js'
import {
  changeRow,
  clusterVersionRow,
  downgradeRow,
  leaseRow,
  revisionGapsRow,
  tombstoneOf,
} from '../rows/rows.js'
import type { Steps } from '../steps.js'
import { encodeLease } from '../tables/lease-table.js'
import { recordAttributes, recordMembership } from '../tables/member-record.js'
import { decodeRemovedMachines, rememberRemovedMachines } from '../tables/removed-machines.js'
import { planRollback, requireUnchanged, type SkipRule } from '../writes/rollback-plan.js'
import { executeTxn } from '../writes/txn.js'
import { hasTxnLimits, requireTxnLimits } from '../writes/txn-limits.js'
import type { CommandContext, CommandResult } from './command-spec.js'
import { rejectionOfLease } from './lease-limit.js'
import { isUnnamedGrant } from './legacy.js'
import { clearQuotaAlarms, freeBytes, rejectionOfGrowth } from './quota.js'

function header(context: CommandContext): ResponseHeader {
  return ResponseHeader.create({ revision: context.write.revision })
}

export function applyPut(context: CommandContext, request: PutRequest): CommandResult {
  const prevKv = context.write.put(request)
  return { response: PutResponse.create({ header: header(context), prevKv }) }
}

export function* applyDeleteRange(
  context: CommandContext,
  request: DeleteRangeRequest,
): Steps<CommandResult> {
  return { response: yield* context.write.deleteRange(request) }
}

export function* applyTxn(
  { write, readable }: CommandContext,
  request: TxnRequest,
  command: Command,
): Steps<CommandResult> {
  if (hasTxnLimits(command)) yield* requireTxnLimits(write, readable, command)
  return { response: yield* executeTxn({ reader: write, write, readable }, request) }
}

/** Every check precedes the first write, so a rejected rollback changes nothing. */
export function* applyRollback(
  context: CommandContext,
  request: RollbackRequest,
  rule: SkipRule,
): Steps<CommandResult> {
  const { write, readable } = context
  yield* requireUnchanged(write, readable, request, rule)
  const { writes, cost, summary } = yield* planRollback(write, readable, request, rule)
  const rejection = cost === 0 ? undefined : rejectionOfGrowth(context, cost)
  if (rejection !== undefined) throw rejection
  yield* write.writeKeys(writes)
  return { response: RollbackResponse.create({ ...summary, header: header(context) }) }
}

export function applyLeaseGrant(
  context: CommandContext,
  request: LeaseGrantRequest,
  command: Command,
): CommandResult {
  if (context.leases.get(request.id) !== undefined) throw new Rejection('lease-exists')
  const user = admittedUser(context, command)
  const grantIndex = isUnnamedGrant(context) ? undefined : context.index
  const lease = {
    id: request.id,
    ttlSeconds: request.ttl,
    remainingSeconds: undefined,
    grantIndex,
    user,
  }
  context.stage.set(leaseRow(request.id), encodeLease(lease))
  context.leases.grant(lease)
  return {
    response: LeaseGrantResponse.create({
      header: header(context),
      id: request.id,
      ttl: request.ttl,
    }),
  }
}

/** The user that a granted lease records, if any. @throws Rejection */
function admittedUser(context: CommandContext, { header }: Command): string | undefined {
  if (header?.leaseLimit === undefined) return undefined
  const rejection = rejectionOfLease(context, header.user, header.leaseLimit)
  if (rejection !== undefined) throw rejection
  return header.user
}

/** Stores the remaining time of leases; 0 deletes a checkpoint. Leases that no longer exist are skipped. */
export function applyLeaseCheckpoint(
  context: CommandContext,
  { checkpoints }: LeaseCheckpointRequest,
): CommandResult {
  for (const { id, remainingTtl } of checkpoints) {
    const known = context.leases.get(id)
    if (known === undefined) continue
    const remainingSeconds = remainingTtl > 0 ? remainingTtl : undefined
    const lease = { ...known, remainingSeconds }
    context.stage.set(leaseRow(id), encodeLease(lease))
    context.leases.checkpoint(lease)
  }
  return { response: LeaseCheckpointResponse.create({ header: header(context) }) }
}

/** Deletes the lease and its keys, in key order and in one revision. */
export function* applyLeaseRevoke(
  context: CommandContext,
  request: LeaseRevokeRequest,
  command: Command,
): Steps<CommandResult> {
  const { expiredGrant: expired, leaseUser } = command.header ?? {}
  const { grantIndex = 0, user } = context.leases.require(request.id)
  if (leaseUser !== undefined && leaseUser !== user) throw new Rejection('lease-not-found')
  if (expired !== undefined && expired.grantIndex !== grantIndex)
    throw new Rejection('lease-not-found')
  yield* context.write.deleteKeys(context.write.index.attached.of(request.id))
  context.stage.delete(leaseRow(request.id))
  context.leases.remove(request.id)
  clearQuotaAlarms(context)
  return { response: LeaseRevokeResponse.create({ header: header(context) }) }
}

export function applyPublishMember(context: CommandContext, request: PublishMember): CommandResult {
  recordAttributes(context.stage, request)
  return { response: PublishMemberResponse.create({ header: header(context) }) }
}

export function applyChangeMembers(context: CommandContext, request: ChangeMembers): CommandResult {
  const { alarms, stage } = context
  recordMembership(stage, request)
  for (const { memberId, removed } of request.members) {
    if (removed && alarms.stop(memberId)) alarms.end(stage, { kind: AlarmType.CORRUPT, memberId })
  }
  return { response: ChangeMembersResponse.create({ header: header(context) }) }
}

export function applyStopCorruptMember(
  context: CommandContext,
  { memberId }: StopCorruptMember,
): CommandResult {
  const alarm = Alarm.create({ kind: AlarmType.CORRUPT, memberId, memberStops: true })
  context.alarms.raise(context.stage, alarm)
  return { response: StopCorruptMemberResponse.create({ header: header(context) }) }
}

/**
 * The cluster version never decreases, even if a member joins or restarts with an older release.
 */
export function applySetClusterVersion(
  context: CommandContext,
  { version }: SetClusterVersion,
): CommandResult {
  const present = clusterVersion(context.stage)
  if (present === undefined || isOlder(present, version)) {
    context.stage.set(clusterVersionRow, Buffer.from(version))
  }
  return { response: SetClusterVersionResponse.create({ header: header(context) }) }
}

/** The response lists the alarm if it was activated or deactivated. */
export function applyAlarm(context: CommandContext, request: AlarmRequest): CommandResult {
  const { stage, alarms } = context
  const { memberId, alarm: kind } = request
  const isRaised = request.action === AlarmAction.ACTIVATE
  if (isRaised) alarms.raise(stage, Alarm.create({ memberId, kind }))
  const isAffected = isRaised ? kind !== AlarmType.NONE : alarms.end(stage, { memberId, kind })
  return {
    response: AlarmResponse.create({
      header: header(context),
      alarms: isAffected ? [{ memberId, alarm: kind }] : [],
    }),
  }
}

export function applySetQuota(context: CommandContext, quota: SetQuota): CommandResult {
  clearQuotaAlarms({ ...context, quota })
  return { response: SetQuotaResponse.create({ header: header(context) }), quota }
}

export function applySetDowngrade(
  context: CommandContext,
  { targetVersion }: SetDowngrade,
): CommandResult {
  if (targetVersion === '') context.stage.delete(downgradeRow)
  else context.stage.set(downgradeRow, Buffer.from(targetVersion))
  return { response: SetDowngradeResponse.create({ header: header(context) }) }
}

export function applyChangeAuth(
  context: CommandContext,
  request: ChangeAuth,
  command: Command,
): CommandResult {
  const actor = context.auth.actorOf(command.header?.user, command.header?.allRights)
  context.auth.change(context.stage, request, actor)
  const { userDelete, remembersName, changeUser } = request
  if (changeUser?.remove) {
    const remember = actor === undefined ? rememberRemovedUser : rememberRemovalByOwner
    remember(context.stage, changeUser.name)
  }
  if (userDelete !== undefined && remembersName) rememberRemovedUser(context.stage, userDelete.name)
  return { response: ChangeAuthResponse.create({ header: header(context) }) }
}

export function applyGrantToken(
  context: CommandContext,
  { user, tokenPrefix, notAfterMs }: GrantToken,
): CommandResult {
  const token = `${tokenPrefix}.${context.index}`
  context.auth.grantToken(user, token, notAfterMs)
  return { response: GrantTokenResponse.create({ header: header(context), token }) }
}

export function applyRevokeToken(
  context: CommandContext,
  { grantIndex }: RevokeToken,
): CommandResult {
  context.auth.revokeToken(grantIndex)
  return { response: RevokeTokenResponse.create({ header: header(context) }) }
}

export function applyRaiseRevision(
  context: CommandContext,
  { revision, committed, access }: RaiseRevision,
): CommandResult {
  const { stage, write, index } = context
  const last = write.revision
  if (revision <= last)
    return { response: RaiseRevisionResponse.create({ header: header(context) }) }
  const { key, encoded, createRevision, version, lease, valueBytes } = tombstoneOf(emptyBuffer)
  stage.set(changeRow(revision, 0), encoded)
  write.index.restore(key, { main: revision, sub: 0, createRevision, version, lease, valueBytes })
  const gaps = RevisionGaps.read(stage).with({
    last,
    next: revision,
    index,
    committed: Math.min(committed || last, last),
  })
  stage.set(revisionGapsRow, gaps.encode())
  if (access !== undefined) {
    rememberRemovedUsersOf(stage, access.removedNames)
    rememberRemovedMachines(stage, decodeRemovedMachines(access.removedMachines))
    // A backup may have no record of such names.
    for (const name of context.auth.overwrite(stage, access)) rememberRemovedUser(stage, name)
  }
  const response = RaiseRevisionResponse.create({ header: ResponseHeader.create({ revision }) })
  return { response, gaps }
}

export function applyCompaction(
  context: CommandContext,
  request: CompactionRequest,
): CommandResult {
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
