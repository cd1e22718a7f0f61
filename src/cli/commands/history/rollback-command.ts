import { fromByteString } from '../../../base/encoding/bytes.js'
import { quote, shellWord } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { callHistory, type RemoteStore } from '../../../client/index.js'
import { type Change, fromText, neighborWarning } from '../../../transfer/index.js'
import { HistoryService } from '../../../wire/generated/services.js'
import {
  ChangeCount,
  describeSkipped,
  printDiff,
  printJsonWithChanges,
} from '../../output/diff-printing.js'
import { dataField } from '../../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { SecretScreen } from '../../output/secret-screen.js'
import { reasonOf, requiredPointOf, revisionOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../client-flags.js'
import { confirm } from '../prompts.js'
import { changeOf, readDiff } from './diff-command.js'
import { PrefixCheck, type Scope, scopeOf } from './diff-scope.js'

interface Preview {
  readonly count: ChangeCount
  readonly skipped: number
  /** The revision that the changes would be made to. */
  readonly revision: number
  readonly warnings: readonly string[]
}

/** Runs `metastore rollback`. */
export function runRollback(
  command: Subcommand<'rollback'>,
  process: CommandProcess,
): Promise<void> {
  const { flags } = command
  const scope = scopeOf(command)
  const [point, reason] = [requiredPointOf(command, 'to'), reasonOf(command)]
  // An empty prefix is usually an unset shell variable.
  if (scope.name === '' && flags.yes && !flags.all) {
    throw configurationError('rollback: an empty prefix selects every key; add --all to confirm')
  }
  const [isJson, dryRun] = [flags.json, flags['dry-run']]
  if (isJson && !dryRun && !flags.yes) {
    throw configurationError('rollback: --json shows no preview to confirm; add --yes or --dry-run')
  }
  const report = (line: string) => {
    if (!isJson) printLine(process.stdout, line)
    return drained(process.stdout)
  }
  const secrets = new SecretScreen(flags, process)
  return withStore(scope.connection, process, async (store) => {
    const targetRevision = await revisionOf(store, point)
    const changes: Change[] = []
    const skippedKeys: object[] = []
    const preview = await readPreview(store, scope, targetRevision, async (change, isLeased) => {
      if (!isJson && isLeased) {
        await report(describeSkipped(change.key))
      } else if (!isJson) await printDiff([secrets.mask(change)], process)
      else if (isLeased) skippedKeys.push(dataField('key', fromByteString(change.key)))
      else changes.push(secrets.mask(change))
    })
    const finish = (line: string, outcome: object) => {
      if (!isJson) return report(line)
      const result = { targetRevision, ...outcome, dryRun, skipped: skippedKeys }
      return printJsonWithChanges(result, changes, process)
    }
    const { count, skipped } = preview
    secrets.printHint()
    for (const warning of preview.warnings) printProblem(process.stderr, warning)
    const summary = skipped > 0 ? `${count}, ${counted(skipped, 'leased key')} skipped` : `${count}`
    if (count.total === 0) return finish(`${summary} (nothing to roll back)`, count.toJSON())
    if (dryRun) return finish(`${summary} (dry run: nothing was written)`, count.toJSON())
    await report(summary)
    if (!flags.yes) {
      await confirm(
        'rollback',
        `Roll back ${quote(scope.name)} to revision ${targetRevision}?`,
        process,
      )
    }
    const ifUnchangedSince = flags.force ? 0 : preview.revision
    const request = { ...scope.range, targetRevision, ifUnchangedSince }
    const { header, recreated, restored, deleted } = await callHistory(
      { rpc: store },
      HistoryService.rollback,
      request,
      { reason },
    ).catch(suggestForce)
    const outcome = { added: recreated, changed: restored, deleted }
    // No revision was created, so an undo command would revert somebody else's write.
    if (recreated + restored + deleted === 0) return finish('Nothing is left to roll back', outcome)
    const applied = `${recreated} added, ${restored} changed, ${deleted} deleted`
    if (applied !== `${count}`) {
      printProblem(process.stderr, `warning: keys changed after the preview; in the end ${applied}`)
    }
    const written = header?.revision ?? 0
    await report(`Rolled back to revision ${targetRevision} (new revision ${written})`)
    await finish(`To undo: ${rollbackCommand(scope, written - 1)}`, {
      ...outcome,
      revision: written,
    })
  })
}

function suggestForce(error: unknown): never {
  if (!hasCode(error, 'rollback-conflict')) throw error
  const message = `${error.message}, or add --force to roll back those changes too`
  throw new MetastoreError(error.code, message, { cause: error })
}

/** Passes what a rollback would change, which is the diff in reverse, to `onChange`. */
async function readPreview(
  store: RemoteStore,
  scope: Scope,
  fromRevision: number,
  onChange: (change: Change, isLeased: boolean) => Promise<void>,
): Promise<Preview> {
  const count = new ChangeCount()
  const check = new PrefixCheck(scope)
  let [skipped, revision] = [0, 0]
  let onlyDeletes = true
  const prefix = fromText(scope.name)
  let neighbors: string | undefined
  for await (const { diffs, toRevision } of readDiff(store, { ...scope.range, fromRevision })) {
    revision = toRevision
    for (const diff of diffs) {
      const change = changeOf(diff.after, diff.before)
      if (diff.leased) {
        skipped++
      } else {
        count.add([change])
        check.add(diff)
        neighbors ??= neighborWarning(prefix, [change])
        onlyDeletes &&= change.after === undefined
      }
      await onChange(change, diff.leased)
    }
  }
  const warnings = [
    await check.warning(store, revision),
    neighbors && `warning: ${neighbors}`,
    onlyDeletes && count.total > 0 ? await emptyTarget(store, scope, fromRevision) : undefined,
  ]
  return { count, skipped, revision, warnings: warnings.filter((each) => each !== undefined) }
}

/** Returns a warning if none of the selected keys existed at the target revision. */
async function emptyTarget(
  store: RemoteStore,
  { name, isKey, range }: Scope,
  revision: number,
): Promise<string | undefined> {
  if ((await store.range({ ...range, revision, countOnly: true })).count > 0) return undefined
  const problem = isKey
    ? `${quote(name)} did not exist at revision ${revision}, so this rollback deletes it`
    : `${quote(name)} had no keys at revision ${revision}, so this rollback deletes the whole prefix`
  return `warning: ${problem}; the target may be before the first write`
}

/** Repeats the endpoints, so that the command reaches the same cluster, but no credentials. */
function rollbackCommand({ name, isKey, connection }: Scope, revision: number): string {
  const { exact } = connection.flags
  const options = [...(exact ? ['--exact'] : []), '--to', String(revision)]
  const [endpoints] = connection.flags.endpoints
  if (endpoints !== undefined) options.push('--endpoints', endpoints)
  const prefixWords = name.startsWith('-') ? [...options, '--', name] : [name, ...options]
  const keyWords = name.startsWith('-') ? [`--key=${name}`] : ['--key', name]
  const words = isKey && !exact ? [...keyWords, ...options] : prefixWords
  return `metastore rollback ${words.map(shellWord).join(' ')}`
}
