import { invariant, MetastoreError } from '../../../base/errors/errors.js'
import { etcdApiVersion, metastoreVersion } from '../../../base/version.js'
import type { Command, RollbackRequest } from '../../../wire/index.js'
import type { LeasePermission, RequiredPermission } from '../auth/required-permissions.js'
import type { KeyIndex } from '../key-index/key-index.js'
import { Rejection } from '../rejection.js'
import { firstVersion, type Release } from '../release.js'
import type { SkipRule } from '../writes/rollback-plan.js'
import type { CommandContext, CommandKind, CommandSpec } from './command-spec.js'
import { commandTable } from './command-table.js'
import { rejectionOfGrowth } from './quota.js'

/** A row whose functions take the result of {@link requestOf}. */
type AnySpec = CommandSpec<unknown>

const kinds = Object.keys(commandTable) as CommandKind[]
const specs = commandTable as Readonly<Record<CommandKind, AnySpec>>

/** Stands in for a command of a later release. Applying it stops the member. */
const unknownSpec: AnySpec = {
  since: firstVersion,
  permissions: 'internal',
  changesData: false,
  cost: () => 0,
  revision: undefined,
  apply: () => {
    throw new MetastoreError(
      'program-too-old',
      'the log contains a command that this version of metastore does not support: upgrade metastore',
    )
  },
}

export const thisRelease: Release = {
  version: metastoreVersion,
  apiVersion: etcdApiVersion,
  introducedIn: Object.fromEntries(
    kinds.map((kind) => [kind, specs[kind].since]),
  ) as Release['introducedIn'],
}

/** Returns undefined for a command that this release does not recognize. */
export function kindOf(command: Partial<Command>): CommandKind | undefined {
  for (const kind of kinds) if (command[kind] !== undefined) return kind
  return undefined
}

/**
 * The command's row in the table. This runs many times per entry, so puts and transactions are
 * looked up by name, which is much cheaper than by a computed key.
 */
export function specOf(command: Partial<Command>): AnySpec {
  if (command.put !== undefined) return specs.put
  if (command.txn !== undefined) return specs.txn
  const kind = kindOf(command)
  return kind === undefined ? unknownSpec : specs[kind]
}

/** The command's request field, whichever it is. */
export function requestOf(command: Partial<Command>): unknown {
  if (command.put !== undefined) return command.put
  if (command.txn !== undefined) return command.txn
  const kind = kindOf(command)
  return kind === undefined ? undefined : command[kind]
}

/** @throws MetastoreError `invariant-violated` for a command that only members propose */
export function permissionsForCommand(
  command: Partial<Command>,
): readonly (RequiredPermission | LeasePermission)[] {
  const { permissions } = specOf(command)
  invariant(permissions !== 'internal', 'no required permissions are defined for this command')
  return permissions(requestOf(command))
}

/** Returns undefined unless the command is one of the rollbacks. */
export function rollbackOf(
  command: Command,
): { readonly request: RollbackRequest; readonly skipRule: SkipRule } | undefined {
  const { skipRule } = specOf(command)
  return skipRule && { request: requestOf(command) as RollbackRequest, skipRule }
}

/** Upper bound on the quota usage that a command adds. */
export function costOf(command: Command): number {
  return specOf(command).cost(requestOf(command))
}

/** Whether a command puts or deletes keys under `__metastore/`. */
export function changesReservedKeys(index: KeyIndex, command: Command): boolean {
  return specOf(command).revision?.changesReservedKeys(index, requestOf(command)) === true
}

/** The leases that a command grants, revokes or checkpoints. */
export function leasesChangedBy(command: Command): readonly bigint[] {
  return specOf(command).changedLeases?.(requestOf(command)) ?? []
}

/**
 * Checks a command against alarms and the quota. CORRUPT blocks all changes, and NOSPACE blocks
 * growth. A command that would exceed the quota raises NOSPACE and is rejected, unless its header
 * has `bypassesQuota`.
 */
export function rejectionOf(context: CommandContext, command: Command): Rejection | undefined {
  const { alarms, quota } = context
  if (quota.bytes === 0 && alarms.all.length === 0) return undefined
  if (alarms.forbidChanges && specOf(command).changesData) return new Rejection('cluster-corrupt')
  const cost = costOf(command)
  if (cost === 0 || command.header?.bypassesQuota === true) return undefined
  return rejectionOfGrowth(context, cost)
}
