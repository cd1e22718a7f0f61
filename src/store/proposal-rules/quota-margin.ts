import { isRecordKey } from '../../domain/keys/client-keys.js'
import { decisiveValueBytes, reportStart } from '../../domain/keys/coordination-keys.js'
import { Command, CommandHeader, type PutRequest, QuotaMargin } from '../../wire/index.js'
import { type MemberVersions, makeRequire } from '../membership/members.js'
import { rollbackOf } from '../mvcc/commands/command-rules.js'
import { chargesVersion } from '../mvcc/release.js'
import { writesOf } from '../rules/written-keys.js'

/**
 * Returns a copy of a command that a prefix quota has rejected, which may use the quota's margin, or
 * undefined if it may not. Asking only after a rejection costs other writes nothing, and keeps a
 * downgrade possible. A client can disguise any write, so apply bounds the margin.
 */
export function withQuotaMargin(
  versions: Pick<MemberVersions, 'canRequire'>,
  command: Command,
  isUndo: boolean,
): Command | undefined {
  if (command.header?.quotaMargin || !versions.canRequire(chargesVersion)) return undefined
  const quotaMargin = isUndo ? QuotaMargin.UNDO : marginOf(command)
  if (quotaMargin === undefined) return undefined
  const header = CommandHeader.create({ ...command.header, quotaMargin })
  const flagged = Command.create({ ...command, header })
  makeRequire(flagged, chargesVersion)
  return flagged
}

function marginOf(command: Command): CommandHeader['quotaMargin'] {
  if (rollbackOf(command) !== undefined) return QuotaMargin.UNDO
  for (const write of writesOf(command)) {
    if ('value' in write && !isRolloutBookkeeping(write)) return undefined
  }
  return QuotaMargin.ROLLOUT
}

function isRolloutBookkeeping({ key, value, lease, ignoreLease }: PutRequest): boolean {
  if (isRecordKey(key.toString())) return true
  const isLeased = lease !== 0n || ignoreLease
  return isLeased && reportStart.test(value.toString('latin1', 0, decisiveValueBytes))
}
