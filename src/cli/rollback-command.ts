import { createInterface } from 'node:readline'
import { configurationError } from '../base/errors.js'
import { quote, shellWord } from '../base/quoting.js'
import { callHistory, historyMethods, type RemoteStore } from '../client/index.js'
import type { DiffRequest } from '../wire/index.js'
import { withStore } from './client-flags.js'
import type { Subcommand } from './command-definition.js'
import { changeOf, readDiff } from './diff-command.js'
import { ChangeCount, describeKey, printDiff } from './diff-printing.js'
import { counted, drained, printLine } from './printing.js'
import { rangeOf, reasonOf, requiredPointOf, revisionOf } from './request-flags.js'
import type { CommandProcess } from './serve.js'

interface Preview {
  readonly count: ChangeCount
  readonly skipped: number
  /** The revision that the changes would be made to. */
  readonly revision: number
}

/** Runs `metastore rollback`. */
export function runRollback(command: Subcommand, process: CommandProcess): Promise<void> {
  const { flags, operands } = command
  const [prefix = ''] = operands
  const [point, reason] = [requiredPointOf(command, 'to'), reasonOf(command)]
  // An empty prefix is usually an unset shell variable.
  if (prefix === '' && flags.has('yes') && !flags.has('all')) {
    throw configurationError('rollback: an empty prefix selects every key; add --all to confirm')
  }
  const report = (line: string) => {
    printLine(process.stdout, line)
    return drained(process.stdout)
  }
  return withStore(command, process, async (store) => {
    const range = rangeOf(prefix)
    const targetRevision = await revisionOf(store, point)
    const request = { ...range, fromRevision: targetRevision }
    const { count, skipped, revision } = await printPreview(store, request, process)
    const summary = skipped > 0 ? `${count}, ${counted(skipped, 'leased key')} skipped` : `${count}`
    if (count.total === 0) return report(`${summary} (nothing to roll back)`)
    if (flags.has('dry-run')) return report(`${summary} (dry run: nothing was written)`)
    await report(summary)
    if (!flags.has('yes')) {
      await confirm(`Roll back ${quote(prefix)} to revision ${targetRevision}?`, process)
    }
    const rollback = { ...range, targetRevision, ifUnchangedSince: revision }
    const { header } = await callHistory({ rpc: store }, historyMethods.rollback, rollback, {
      reason,
    })
    const written = header?.revision ?? 0
    await report(`Rolled back to revision ${targetRevision} (new revision ${written})`)
    await report(`To undo: ${rollbackCommand(command, written - 1)}`)
  })
}

/** Prints what a rollback would change, which is the diff in reverse. */
async function printPreview(
  store: RemoteStore,
  request: Partial<DiffRequest>,
  process: CommandProcess,
): Promise<Preview> {
  const count = new ChangeCount()
  let [skipped, revision] = [0, 0]
  for await (const { diffs, toRevision } of readDiff(store, request)) {
    revision = toRevision
    for (const { before, after, leased } of diffs) {
      const change = changeOf(after, before)
      if (leased) {
        skipped++
        printLine(process.stdout, `! ${describeKey(change.key)} is skipped: attached to a lease`)
      } else {
        count.add([change])
        await printDiff([change], process)
      }
    }
    await drained(process.stdout)
  }
  return { count, skipped, revision }
}

/** Throws unless a person at a terminal answers yes. */
async function confirm(question: string, { stdin, stderr }: CommandProcess): Promise<void> {
  if (!stdin.isTTY) {
    throw configurationError(
      'rollback: nothing was changed, because standard input is not a terminal; add --yes to confirm',
    )
  }
  stderr.write(`${question} [y/N] `)
  const lines = createInterface({ input: stdin, terminal: false })
  const { value: answer = '', done } = await lines[Symbol.asyncIterator]().next()
  lines.close()
  if (done) stderr.write('\n')
  if (!/^y(es)?$/i.test(answer.trim())) throw new Error('rollback canceled; nothing was changed')
}

/** Repeats the endpoints, so that the command reaches the same cluster, but no credentials. */
function rollbackCommand({ flags, operands: [prefix = ''] }: Subcommand, revision: number): string {
  const options = ['--to', String(revision)]
  const endpoints = flags.get('endpoints')
  if (endpoints !== undefined) options.push('--endpoints', endpoints)
  const words = prefix.startsWith('-') ? [...options, '--', prefix] : [prefix, ...options]
  return `metastore rollback ${words.map(shellWord).join(' ')}`
}
