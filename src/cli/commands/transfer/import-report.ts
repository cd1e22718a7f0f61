// What `import` prints: its changes, the edits that they replace, and how to undo them.

import { advise } from '../../../domain/remedies/advise.js'
import { type ByteString, type ImportPlan, toText } from '../../../transfer/index.js'
import {
  ChangeCount,
  describeChange,
  describeKey,
  describeSkipped,
  printDiff,
  printJsonWithChanges,
} from '../../output/diff-printing.js'
import { keyField } from '../../output/key-output.js'
import { printedCommand, scopeFlags } from '../../output/printed-command.js'
import { counted, drained, printLine, printLines } from '../../output/printing.js'
import type { SecretScreen } from '../../output/secret-screen.js'
import type { CommandProcess } from '../../serve/serve.js'
import { describeRevision, jsonOfInfo } from '../history/history-printing.js'
import { isAutomaticUndo, type Replaced, type Replacement } from './import-edits.js'

/** For each list. A dry run has no bound. */
const maxListed = 100
const maxUndoCommands = 20

export interface ImportReport {
  readonly plan: ImportPlan
  /** Undefined if the cluster does not record imports. */
  readonly replaced: Replaced | undefined
  readonly dryRun: boolean
  /** Oldest first. */
  readonly revisions: readonly number[]
  readonly undo: readonly string[]
}

export async function printReport(
  { plan, replaced, dryRun, revisions, undo }: ImportReport,
  secrets: SecretScreen,
  process: CommandProcess,
): Promise<void> {
  const { stdout } = process
  const { changes } = plan
  const { edits = [], unknown = [] } = replaced ?? {}
  const most = dryRun ? Infinity : maxListed
  await printDiff(
    changes.slice(0, most).map((change) => secrets.mask(change)),
    process,
  )
  const ending = dryRun ? ' (dry run: nothing was written)' : revisionNote(revisions.at(-1))
  const lines = [
    restOf(changes, most, 'change'),
    dryRun ? plan.skipped.map(describeSkipped) : [],
    edits.slice(0, most).map(describeEdit),
    restOf(edits, most, 'edit'),
    unknown.slice(0, most).map(describeUnknown),
    restOf(unknown, most, 'possible edit'),
    `${new ChangeCount().add(changes)}, ${plan.unchanged} unchanged${ending}`,
    undo.map((command) => `To undo: ${command}`),
  ]
  await printLines(stdout, lines.flat())
  await drained(stdout)
  secrets.printHint()
}

/** @param more Further fields of the document. */
export async function printJsonReport(
  { plan, replaced, dryRun, revisions, undo }: ImportReport,
  more: object,
  secrets: SecretScreen,
  process: CommandProcess,
): Promise<void> {
  const { stdout } = process
  const { changes, skipped } = plan
  const { edits = [], unknown = [] } = replaced ?? {}
  const most = dryRun ? Infinity : maxListed
  const listOf = (list: readonly Replacement[]) =>
    list.slice(0, most).map(({ change, info }) => ({
      ...keyField(change.key),
      revision: info.revision,
      ...jsonOfInfo(info),
    }))
  const result = {
    ...new ChangeCount().add(changes).toJSON(),
    unchanged: plan.unchanged,
    dryRun,
    revision: revisions.at(-1),
    ...(skipped.length > 0 && { skipped: skipped.map(keyField) }),
    ...(edits.length > 0 && { editCount: edits.length, edits: listOf(edits) }),
    ...(unknown.length > 0 && { possibleEdits: listOf(unknown) }),
    ...(undo.length > 0 && { undo }),
    ...(changes.length > most && { truncated: true }),
    ...more,
  }
  if (dryRun) return printJsonWithChanges(result, changes, secrets, process)
  const listed = changes.slice(0, most).map((change) => secrets.jsonOf(change))
  printLine(stdout, JSON.stringify({ ...result, changes: listed }))
  await drained(stdout)
  secrets.printHint()
}

/**
 * The commands that undo these revisions, in the order in which to run them. Too many revisions
 * take a rollback of the prefix, if there is one.
 */
export function undoCommands(
  revisions: readonly number[],
  prefix: ByteString | undefined,
  endpoints: string | undefined,
): string[] {
  const [first = 0] = revisions
  const folder = prefix ? toText(prefix) : undefined
  if (revisions.length <= maxUndoCommands) {
    return revisions.toReversed().map((each) => printedCommand('undo', [`${each}`], [], endpoints))
  }
  if (folder === undefined) return []
  const flags = ['--to', `${first - 1}`, ...scopeFlags(folder, false)]
  return [printedCommand('rollback', [folder], flags, endpoints)]
}

/** Why `--keep-edits` rejects an import. A dry run has listed the edits already. */
export function keptEditsProblem(
  edits: readonly Replacement[],
  secrets: SecretScreen,
  dryRun: boolean,
): string {
  const listed = edits
    .slice(0, maxListed)
    .flatMap((edit) => [describeChange(secrets.mask(edit.change)), describeEdit(edit)])
  return [
    `the import would replace ${counted(edits.length, 'edit')}`,
    dryRun ? [] : listed.concat(restOf(edits, maxListed, 'edit')),
    `nothing was imported; ${advise('replace-edits')}`,
  ]
    .flat()
    .join('\n')
}

function describeEdit({ change: { key, before }, info }: Replacement): string {
  const verb = before === undefined ? 'deleted' : 'edited'
  const event = isAutomaticUndo({ info })
    ? 'was reverted when instances rejected this change'
    : `was ${verb} outside an import`
  return `! ${describeKey(key)} ${event}: ${describeRevision(info)}`
}

function describeUnknown({ change, info }: Replacement): string {
  return `? ${describeKey(change.key)} was last changed before imports were recorded: ${describeRevision(info)}`
}

function restOf({ length }: readonly unknown[], most: number, noun: string): string[] {
  return length > most ? [`... and ${counted(length - most, `more ${noun}`)}`] : []
}

function revisionNote(revision: number | undefined): string {
  return revision === undefined ? '' : ` (revision ${revision})`
}
