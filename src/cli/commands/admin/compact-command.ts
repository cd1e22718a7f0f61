import {
  configurationError,
  hasCode,
  MetastoreError,
  messageOf,
} from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { type PointInTime, parsePointInTime } from '../../../base/time/point-in-time.js'
import { findSkipped } from '../../../client/find-skipped.js'
import { type RemoteStore, readStatus } from '../../../client/index.js'
import { advise } from '../../../domain/remedies/advise.js'
import { KvService } from '../../../wire/generated/services.js'
import { printPreview } from '../../output/dry-run.js'
import { counted } from '../../output/printing.js'
import { printResult } from '../../output/result.js'
import { revisionOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { confirm } from '../shared/prompts.js'
import { withAuditedStore } from './audited-store.js'
import { ignoring } from './ignoring.js'

const anyKey = Buffer.of(0)
/** Fewer revisions than a recovery skips, and more than a history holds. */
const probeDistance = 500_000_000

/** Runs `metastore compact`. */
export function runCompact(command: Subcommand<'compact'>, process: CommandProcess): Promise<void> {
  const { flags } = command
  const point = pointOf(command.operands[0] ?? '')
  return withAuditedStore(command, process, async (store) => {
    const current = await readRevision(store)
    const revision = await resolve(store, point ?? { revision: current })
    if (revision === undefined) {
      const line = 'Nothing to compact: no earlier history is left'
      return printResult([line], { changed: false }, command, process)
    }
    if (!flags.force) await requireWorkingBackup(store)
    const kept = counted(await countRevisions(store, revision, current), 'later revision')
    const history = `the history before revision ${revision}, keeping ${kept}`
    const fields = { changed: true, revision }
    if (flags['dry-run']) {
      return printPreview({ action: `delete ${history}`, fields }, command, process)
    }
    if (!flags.yes) await confirm('compact', `Permanently delete ${history}?`, process)
    const response = await store.call(KvService.compact, { revision }).catch(ignoring('compacted'))
    const line = `The history before revision ${revision} is deleted`
    await printResult([line], { ...fields, changed: response !== undefined }, command, process)
  })
}

/** Returns undefined for `now`, which needs no recorded times and so works with etcd. */
function pointOf(text: string): PointInTime | undefined {
  try {
    return /^now$/i.test(text) ? undefined : parsePointInTime(text, Date.now())
  } catch (error) {
    throw configurationError(`compact: ${messageOf(error)}`, error)
  }
}

/**
 * Returns undefined if the point has already been compacted. A revision that a recovery skipped
 * stands for the next one that exists, which has the same history before it.
 */
async function resolve(store: RemoteStore, point: PointInTime): Promise<number | undefined> {
  try {
    const revision = await revisionOf(store, point)
    const isReadable =
      (await readRevision(store, revision).catch(ignoring('compacted'))) !== undefined
    return isReadable ? revision : (await findSkipped(store, anyKey, revision))?.next
  } catch (error) {
    if (!hasCode(error, 'unimplemented')) return ignoring('compacted')(error)
    const message = 'this server does not record times; pass a revision, or now'
    throw new MetastoreError(error.code, message, { cause: error })
  }
}

/** Counts the revisions after `from`, up to `to`, without those that recoveries skipped. */
async function countRevisions(store: RemoteStore, from: number, to: number): Promise<number> {
  const probe = from + probeDistance
  const skipped = probe < to ? await findSkipped(store, anyKey, probe) : undefined
  if (skipped === undefined) return Math.max(0, to - from)
  return Math.max(0, skipped.last - from) + 1 + (await countRevisions(store, skipped.next, to))
}

/** Returns the current revision. Fails if `revision` is compacted or in the future. */
async function readRevision(store: RemoteStore, revision = 0): Promise<number> {
  const { header } = await store.range({ key: anyKey, countOnly: true, revision })
  return header?.revision ?? 0
}

/** A backup does not read the history, but while it fails, the history is the only way back. */
async function requireWorkingBackup(store: RemoteStore): Promise<void> {
  const { findings = [] } = await readStatus({ rpc: store, clock: systemClock })
  const problem = findings.find(({ id }) => id === 'backup-failing' || id === 'backup-behind')
  if (problem === undefined) return
  throw new Error(
    `the history may have no other copy: ${problem.detail}\n${advise('force-compaction')}`,
  )
}
