import { toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { changeRule, listRules, type RemoteStore } from '../../../client/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import type { PrefixQuota } from '../../../wire/index.js'
import { describeKey } from '../../output/diff-printing.js'
import { printPreview } from '../../output/dry-run.js'
import { counted, formatSize, formatTable, printProblem } from '../../output/printing.js'
import {
  limitsJson,
  type QuotaSummary,
  quotaCells,
  quotaHeadings,
  quotaJson,
  quotasOf,
} from '../../output/quota-printing.js'
import { printResult } from '../../output/result.js'
import { reasonOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { openPrefixError, rejectUnsetLevel } from '../shared/prefix-guards.js'
import { changedQuota, quotaChangeOf } from './quota-flags.js'

/** Measuring the usage can take a scan of the key index. */
const usageTimeoutMs = 30_000

/** Runs `metastore quota set`. */
export function setQuota(command: Subcommand<'quota set'>, process: CommandProcess): Promise<void> {
  const [name = ''] = command.operands
  rejectUnsetLevel(command, name)
  if (!name.endsWith('/') && !command.flags.force) throw openPrefixError(command.name, name)
  const prefix = Buffer.from(name)
  const limits = quotaChangeOf(command.flags)
  const reason = reasonOf(command)
  const warn = (text: string) => printProblem(process.stderr, `warning: ${text}`)
  const describe = (quota: PrefixQuota) => `the quota of ${quote(name)} to ${describeLimits(quota)}`
  const run = async (store: RemoteStore) => {
    const setQuota = changedQuota((await findQuota(store, prefix))?.quota, limits)
    if (command.flags['dry-run']) {
      const preview = { action: `set ${describe(setQuota)}`, fields: limitsJson(prefix, setQuota) }
      return printPreview(preview, command, process)
    }
    // Another client may have changed the omitted limit since it was read.
    const kept = {
      keepBytes: limits.bytes === undefined,
      keepWritesPerSecond: limits.writesPerSecond === undefined,
    }
    const { quota = setQuota } = await changeRule(store, { prefix, setQuota, ...kept }, { reason })
    const change = describe(quota)
    // The quota is set by now, so a failure to measure it must not fail the command.
    const measured = quota.bytes > 0 && (await findQuota(store, prefix, true).catch(() => false))
    if (typeof measured !== 'object') {
      return printResult([`Set ${change}`], limitsJson(prefix, quota), command, process)
    }
    if (measured.usedBytes >= quota.bytes) {
      warn(`${quote(name)} is already at its quota, so writes that add to it are rejected`)
    }
    const line = `Set ${change} (${formatSize(measured.usedBytes)} used)`
    return printResult([line], quotaJson(measured), command, process)
  }
  return withStore(command, process, run, usageTimeoutMs)
}

/** Runs `metastore quota list`. */
export function listQuotas(
  command: Subcommand<'quota list'>,
  process: CommandProcess,
): Promise<void> {
  const run = async (store: RemoteStore) => {
    const quotas = quotasOf(await listRules(store, { withUsage: true }))
    const rows = quotas.map((each) => [describeKey(toByteString(each.prefix)), ...quotaCells(each)])
    const table = formatTable([['PREFIX', ...quotaHeadings], ...rows])
    await printResult(table, quotas.map(quotaJson), command, process)
  }
  return withStore(command, process, run, usageTimeoutMs)
}

/** Runs `metastore quota remove`. */
export function removeQuota(
  command: Subcommand<'quota remove'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const prefix = Buffer.from(name)
  const reason = reasonOf(command)
  const subject = `the quota of ${quote(name)}`
  const fields = { prefix: name }
  const remove = async (store: RemoteStore) => {
    if (!command.flags['dry-run']) {
      await changeRule(store, { prefix, removeQuota: true }, { reason })
      return printResult([`Removed ${subject}`], fields, command, process)
    }
    if ((await findQuota(store, prefix)) === undefined) {
      throw new MetastoreError('rule-not-found', `${quote(name)} has no quota`)
    }
    return printPreview({ action: `remove ${subject}`, fields }, command, process)
  }
  return withStore(command, process, (store) =>
    remove(store).catch((error: unknown) => suggestFolder(error, store, name)),
  )
}

async function suggestFolder(error: unknown, store: RemoteStore, name: string): Promise<never> {
  const folder = folderOf(name)
  if (!hasCode(error, 'rule-not-found') || folder === name) throw error
  if ((await findQuota(store, Buffer.from(folder))) === undefined) throw error
  const message = `${error.message} (did you mean ${quote(folder)}?)`
  throw new MetastoreError(error.code, message, { cause: error })
}

async function findQuota(
  store: RemoteStore,
  prefix: Buffer,
  withUsage = false,
): Promise<QuotaSummary | undefined> {
  return quotasOf(await listRules(store, { withUsage })).find((each) => each.prefix.equals(prefix))
}

function describeLimits({ bytes, writesPerSecond }: PrefixQuota): string {
  const size = bytes > 0 ? formatSize(bytes) : 'unlimited bytes'
  const rate =
    writesPerSecond > 0 ? `${counted(writesPerSecond, 'write')} per second` : 'unlimited writes'
  return `${size} and ${rate}`
}
