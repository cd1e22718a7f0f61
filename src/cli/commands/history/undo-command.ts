import { excerpt, quote } from '../../../base/encoding/quoting.js'
import { configurationError, MetastoreError } from '../../../base/errors/errors.js'
import { writeUndo } from '../../../client/undo.js'
import { readUndoPlan } from '../../../client/undo-reading.js'
import { isNamedLikeOffsets } from '../../../domain/keys/client-keys.js'
import { advise } from '../../../domain/remedies/advise.js'
import { type UndoPlan, WriteConflict } from '../../../transfer/index.js'
import { ChangeCount, describeKey } from '../../output/diff-printing.js'
import { keyField } from '../../output/key-output.js'
import { printedCommand } from '../../output/printed-command.js'
import { counted } from '../../output/printing.js'
import { reasonOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../shared/client-flags.js'
import { confirm } from '../shared/prompts.js'
import { explainRuleRejection } from '../shared/rule-rejection.js'
import { suggestBackup } from './backup-advice.js'
import { Preview } from './preview.js'

const offsetsWarning =
  'warning: a consumer that has restarted without its offsets may have skipped records; to rewind it, stop it, delete its key and run this command again'

/** Runs `metastore undo`. */
export function runUndo(command: Subcommand<'undo'>, process: CommandProcess): Promise<void> {
  const { flags } = command
  const { force } = flags
  const revision = revisionOf(command)
  const reason = reasonOf(command)
  const preview = new Preview(command, process)
  const point = { revision: Math.max(1, revision - 1) }
  return withStore(command, process, async (store) => {
    await preview.useSchemasOf(store)
    const shown = await readUndoPlan(store, revision)
    if (!(await show(shown, revision, preview))) return
    await getConsent(shown, revision, command, process)
    const { plan, written } = await writeUndo(store, shown, { revision, reason, force }).catch(
      (error: unknown) => {
        if (error instanceof WriteConflict) throw conflictError(error, force)
        return explainRuleRejection(error)
      },
    )
    const outcome = new ChangeCount().add(plan.changes).toJSON()
    if (written === undefined) return preview.finish('Nothing is left to undo', outcome)
    if (plan !== shown) preview.warnOfOutcome(outcome)
    await preview.print(`Undid revision ${revision} (new revision ${written})`)
    const undo = printedCommand('undo', [String(written)], [], flags.endpoints[0])
    await preview.finish(`To undo: ${undo}`, { ...outcome, revision: written })
  }).catch((error) => suggestBackup(error, { point, endpoints: flags.endpoints[0] }))
}

function revisionOf({ operands: [text = ''] }: Subcommand<'undo'>): number {
  const revision = /^\d+$/.test(text) ? Number(text) : 0
  if (revision > 0 && Number.isSafeInteger(revision)) return revision
  throw configurationError(
    `undo: the revision must be a positive integer, not ${quote(text)}; ` +
      '"metastore history KEY" lists the revisions of a key',
  )
}

/** Returns whether the plan is to be written. */
async function show(plan: UndoPlan, revision: number, preview: Preview): Promise<boolean> {
  const { changes, skipped, conflicts, unchanged } = plan
  await preview.add(changes)
  for (const key of skipped) await preview.skip(key)
  for (const { key, before } of conflicts) {
    const later = before
      ? `was changed again in revision ${before.modRevision}`
      : 'was deleted later'
    await preview.print(`! ${describeKey(key)} ${later}; the undo overwrites that change`)
  }
  return preview.summarize({
    subject: { undoneRevision: revision, conflicts: conflicts.map(({ key }) => keyField(key)) },
    ifEmpty: unchanged > 0 ? `revision ${revision} is already undone` : 'nothing to undo',
    warnings: skipped.some(isNamedLikeOffsets) ? [offsetsWarning] : [],
  })
}

/** `--yes` is given before the preview, so it cannot confirm what the preview reveals. */
async function getConsent(
  { conflicts }: UndoPlan,
  revision: number,
  { flags }: Subcommand<'undo'>,
  process: CommandProcess,
): Promise<void> {
  const [first] = conflicts
  if (!flags.yes) {
    const risk = first ? `, and overwrite later changes to ${counted(conflicts.length, 'key')}` : ''
    return confirm('undo', `Undo revision ${revision}${risk}?`, process)
  }
  if (first === undefined || flags.force) return
  const others = conflicts.length > 1 ? ` and ${counted(conflicts.length - 1, 'other key')}` : ''
  throw new MetastoreError(
    'rollback-conflict',
    `${excerpt(describeKey(first.key))}${others} changed after revision ${revision}, so nothing ` +
      `was undone; ${advise('force-undo')}`,
  )
}

function conflictError({ key }: WriteConflict, force: boolean): MetastoreError {
  const name = key === undefined ? 'a key' : excerpt(describeKey(key))
  const advice = force
    ? 'stop the client that keeps changing it, and run the command again'
    : advise('repeat-or-force-undo')
  const message = `${name} changed after the preview, so nothing was undone; ${advice}`
  return new MetastoreError('rollback-conflict', message)
}
