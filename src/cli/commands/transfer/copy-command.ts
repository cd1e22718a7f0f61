import { messageOf } from '../../../base/errors/errors.js'
import { transferStoreOf } from '../../../client/stored-entries.js'
import { advise } from '../../../domain/remedies/advise.js'
import {
  CopyError,
  type CopyRequest,
  planCopy,
  prepareCopy,
  RulesLeftError,
  type TransferStore,
} from '../../../transfer/index.js'
import { describeKey } from '../../output/diff-printing.js'
import { printedCommand } from '../../output/printed-command.js'
import { printLine, printProblem } from '../../output/printing.js'
import { reasonOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { Preview } from '../history/preview.js'
import { withStore } from '../shared/client-flags.js'
import { confirm } from '../shared/prompts.js'
import { explainRuleRejection } from '../shared/rule-rejection.js'
import { adviseMovingRules, adviseUndoingRules } from './move-commands.js'
import { explainPairError, pairRequestOf } from './pair-flags.js'

type CopyCommand = Subcommand<'cp' | 'mv'>

const words = {
  cp: { ask: 'Copy', done: 'Copied', ifEmpty: 'nothing to copy' },
  mv: { ask: 'Move', done: 'Moved', ifEmpty: 'nothing to move' },
}

/** Runs `metastore cp` and `metastore mv`. */
export function runCopy(command: CopyCommand, process: CommandProcess): Promise<number> {
  const { name, flags } = command
  const { ask, done, ifEmpty } = words[name]
  const request = { ...pairRequestOf(command), mode: modeOf(command) }
  const reason = reasonOf(command)
  const preview = new Preview(command, process)
  return withStore(command, process, async (remote) => {
    const store = transferStoreOf(remote, reason)
    const plan = await planCopy(store, request)
    const prepared = await prepareCopy(store, plan, flags).catch((error: unknown) => {
      if (!(error instanceof RulesLeftError)) throw error
      printProblem(process.stderr, `${name}: ${error.message}; nothing was changed`)
      // Without the prefix of a problem, so that the lines can be pasted.
      for (const line of adviseMovingRules(command, plan).split('\n'))
        printLine(process.stderr, line)
    })
    if (prepared === undefined) return 1
    const { write, canUndo } = prepared
    await preview.useSchemasOf(remote)
    await preview.add(plan.changes)
    for (const key of plan.skipped) await preview.skip(key)
    const source = describeKey(plan.source)
    const destination = describeKey(plan.destination)
    const subject = { source, destination, unchanged: plan.unchanged }
    const warnings = plan.warnings.map((warning) => `warning: ${warning}`)
    if (!(await preview.summarize({ subject, ifEmpty, warnings }))) return 0
    if (!flags.yes) await confirm(name, `${ask} ${source} to ${destination}?`, process)
    const revision = await write()
      .catch(explainRuleRejection)
      .catch((error: unknown) => {
        throw withOutcome(store, error)
      })
    const summary = `${done} ${source} to ${destination} (new revision ${revision})`
    const outcome = { ...preview.count.toJSON(), revision }
    const undo = printedCommand('undo', [String(revision)], [], flags.endpoints[0])
    const advice = canUndo
      ? [`To undo: ${undo}`, ...adviseUndoingRules(command, plan, revision)]
      : []
    const lines = [summary, ...advice]
    for (const line of lines.slice(0, -1)) await preview.print(line)
    await preview.finish(lines.at(-1) ?? summary, outcome)
    return 0
  }).catch((error: unknown) => {
    throw explainPairError(command, error, {
      'needs-force': name === 'mv' ? advise('force-move') : advise('force-copy'),
      'too-large': 'nothing was changed; select fewer keys at a time with --only',
      conflict: 'nothing was changed; run the command again',
    })
  })
}

function modeOf(command: CopyCommand): CopyRequest['mode'] {
  if (command.name === 'mv') return 'move'
  return command.flags.prune ? 'prune' : 'copy'
}

function withOutcome(store: TransferStore, error: unknown): unknown {
  if (error instanceof CopyError || store.kindOf(error) === 'rejected') return error
  const outcome = 'either all changes were applied or none; check with --dry-run'
  return new Error(`${messageOf(error)}\n${outcome}`, { cause: error })
}
