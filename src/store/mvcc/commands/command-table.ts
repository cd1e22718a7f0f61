import { type Command, RevisionKind } from '../../../wire/index.js'
import {
  permissionsForDeleteRange,
  permissionsForPut,
  permissionsForTxn,
} from '../auth/required-permissions.js'
import { keysOf } from '../key-set.js'
import {
  firstVersion,
  leasedSettingsVersion,
  logOutVersion,
  namedGrantsVersion,
  rolloutRecordsVersion,
  rulesVersion,
} from '../release.js'
import { kindOfRevocation, kindOfWrite } from '../revision-info/revision-kind.js'
import { applyChangeRule, permissionForRule } from '../rules/change-rule.js'
import { costOfPut, costOfTxn, leaseBytes } from '../space.js'
import {
  deletesReservedKeys,
  putsReservedKey,
  txnChangesReservedKeys,
} from '../writes/reserved-keys.js'
import { currentSkipRule, type SkipRule } from '../writes/rollback-plan.js'
import type { CommandKind, CommandSpec } from './command-spec.js'
import {
  applyAlarm,
  applyChangeAuth,
  applyChangeMembers,
  applyCompaction,
  applyDeleteRange,
  applyGrantToken,
  applyLeaseCheckpoint,
  applyLeaseGrant,
  applyLeaseRevoke,
  applyPublishMember,
  applyPut,
  applyRaiseRevision,
  applyRevokeToken,
  applyRollback,
  applySetClusterVersion,
  applySetDowngrade,
  applySetQuota,
  applyStopCorruptMember,
  applyTxn,
} from './handlers.js'
import { legacyRollbacks } from './legacy.js'

type CommandTable = { readonly [Kind in CommandKind]: CommandSpec<NonNullable<Command[Kind]>> }

const free = (): number => 0
const root = (): readonly ['root'] => ['root']

/**
 * Describes each log command; {@link CommandSpec} explains the columns. A command is looked up by
 * trying the rows in order, so the frequent ones come first.
 */
export const commandTable: CommandTable = {
  put: {
    since: firstVersion,
    permissions: permissionsForPut,
    changesData: true,
    cost: costOfPut,
    revision: { kind: kindOfWrite, changesReservedKeys: putsReservedKey },
    apply: applyPut,
  },
  deleteRange: {
    since: firstVersion,
    permissions: permissionsForDeleteRange,
    changesData: true,
    cost: free,
    revision: { kind: kindOfWrite, changesReservedKeys: deletesReservedKeys },
    checksReversedRanges: true,
    applyInSteps: applyDeleteRange,
  },
  txn: {
    since: firstVersion,
    permissions: permissionsForTxn,
    changesData: true,
    cost: costOfTxn,
    revision: { kind: kindOfWrite, changesReservedKeys: txnChangesReservedKeys },
    checksReversedRanges: true,
    applyInSteps: applyTxn,
  },
  compaction: {
    since: firstVersion,
    permissions: root,
    changesData: true,
    cost: free,
    revision: undefined,
    apply: applyCompaction,
  },
  leaseGrant: {
    since: namedGrantsVersion,
    permissions: () => ['user'],
    changesData: true,
    cost: () => leaseBytes,
    revision: undefined,
    isDated: true,
    changedLeases: ({ id }) => [id],
    changesLeasesOrAuth: true,
    startsLease: true,
    apply: applyLeaseGrant,
  },
  leaseRevoke: {
    since: firstVersion,
    permissions: ({ id }) => ['user', { lease: id, leaseAccess: 'write' }],
    changesData: true,
    cost: free,
    // It may delete reserved keys: that is how a broker goes offline.
    revision: { kind: kindOfRevocation, changesReservedKeys: () => false },
    changedLeases: ({ id }) => [id],
    changesLeasesOrAuth: true,
    applyInSteps: applyLeaseRevoke,
  },
  leaseCheckpoint: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    changedLeases: ({ checkpoints }) => checkpoints.map(({ id }) => id),
    apply: applyLeaseCheckpoint,
  },
  publishMember: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    changesMembers: true,
    isHousekeeping: true,
    apply: applyPublishMember,
  },
  setClusterVersion: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    isHousekeeping: true,
    apply: applySetClusterVersion,
  },
  alarm: {
    since: firstVersion,
    permissions: root,
    changesData: false,
    cost: free,
    revision: undefined,
    isHousekeeping: true,
    apply: applyAlarm,
  },
  setDowngrade: {
    since: firstVersion,
    permissions: root,
    changesData: false,
    cost: free,
    revision: undefined,
    apply: applySetDowngrade,
  },
  setQuota: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    isHousekeeping: true,
    apply: applySetQuota,
  },
  changeAuth: {
    since: firstVersion,
    // The handler bounds a user change by what the user owns.
    permissions: ({ changeUser }) => [changeUser === undefined ? 'root' : 'user'],
    changesData: false,
    cost: free,
    revision: undefined,
    isDated: true,
    changesLeasesOrAuth: true,
    commitsAtOnce: true,
    apply: applyChangeAuth,
  },
  grantToken: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    apply: applyGrantToken,
  },
  revokeToken: {
    since: logOutVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    apply: applyRevokeToken,
  },
  changeMembers: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    changesMembers: true,
    needsConfigurationChange: true,
    apply: applyChangeMembers,
  },
  stopCorruptMember: {
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    isHousekeeping: true,
    apply: applyStopCorruptMember,
  },
  raiseRevision: {
    // No other member applies it. Only the access that it keeps can require a later release.
    since: firstVersion,
    permissions: 'internal',
    changesData: false,
    cost: free,
    revision: undefined,
    commitsAtOnce: true,
    apply: applyRaiseRevision,
  },
  changeRule: {
    since: rulesVersion,
    permissions: ({ request }) => [permissionForRule(request)],
    changesData: false,
    // A quota must be settable while the store is full. The rules have limits of their own.
    cost: free,
    revision: undefined,
    isDated: true,
    changesLeasesOrAuth: true,
    commitsAtOnce: true,
    applyInSteps: applyChangeRule,
  },
  rollbackWithOverrides: rollbackSpec({ since: leasedSettingsVersion, rule: currentSkipRule }),
  rollbackWithoutRollouts: rollbackSpec({
    since: rolloutRecordsVersion,
    rule: { ...currentSkipRule, endsOverrides: false },
  }),
  rollback: rollbackSpec(legacyRollbacks.rollback),
  rollbackSettings: rollbackSpec(legacyRollbacks.rollbackSettings),
  rollbackWithOffsets: rollbackSpec(legacyRollbacks.rollbackWithOffsets),
}

function rollbackSpec({
  since,
  rule,
}: {
  since: string
  rule: SkipRule
}): CommandTable['rollback'] {
  return {
    since,
    permissions: ({ key, rangeEnd }) => [{ access: 'write', keys: keysOf(key, rangeEnd) }],
    changesData: true,
    // The handler checks the cost of its plan, and the plan skips topic metadata.
    cost: free,
    revision: { kind: () => RevisionKind.ROLLBACK, changesReservedKeys: () => false },
    skipRule: rule,
    applyInSteps: (context, request) => applyRollback(context, request, rule),
  }
}
