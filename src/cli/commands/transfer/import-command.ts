import { createReadStream } from 'node:fs'
import type { ValidateFunction } from 'ajv'
import { excerpt, quote } from '../../../base/encoding/quoting.js'
import {
  configurationError,
  hasCode,
  MetastoreError,
  messageOf,
} from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { type RangeStore, readPrefix, transferStoreOf } from '../../../client/stored-entries.js'
import { belongsToClient, countClientKeys, holdsOffsets } from '../../../domain/keys/client-keys.js'
import { advise } from '../../../domain/remedies/advise.js'
import { documentsOf } from '../../../schema/compiled-documents.js'
import type { ReadingOptions } from '../../../schema/reread-values.js'
import { schemaProblems } from '../../../schema/schema-check.js'
import {
  applyPlan,
  concernsImport,
  defaultTransactionLimits,
  type FileEntry,
  firstKeysOf,
  formatNames,
  fromText,
  ImportError,
  type ImportFile,
  type ImportPlan,
  importLimits,
  importWarnings,
  isImportFormat,
  planImport,
  plannedKeys,
  planRewrite,
  pruningPrefix,
  readAtomicity,
  readCurrent,
  readImportFile,
  readTopics,
  type StoredEntry,
  type TransactionLimits,
  type TransferStore,
  withSchemaTypes,
} from '../../../transfer/index.js'
import { emptyLevelProblem } from '../../../transfer/keys/prefix-rule.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import { SecretScreen } from '../../output/secret-screen.js'
import { reasonOf, rejectWidePrefixes } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal, withStore } from '../shared/client-flags.js'
import { findMismatch } from '../shared/stored-schemas.js'
import { typedOf } from '../shared/typed-flag.js'
import { applyImport, limitAdvice } from './apply-import.js'
import { EditFinder, isAutomaticUndo } from './import-edits.js'
import {
  type ImportReport,
  keptEditsProblem,
  printJsonReport,
  printReport,
  undoCommands,
} from './import-report.js'
import { ImportWait } from './import-wait.js'

const formats = Object.keys(formatNames).join('|')
const hints = {
  format: `; choose the format with --format ${formats}`,
  document: '; choose one with --document <number>, counted from 1',
  force: `; ${advise('force-prune')}`,
}

const driftExitCode = 3

/** Runs `metastore import`. */
export async function runImport(
  command: Subcommand<'import'>,
  process: CommandProcess,
): Promise<number> {
  const run = new ImportRun(command, process)
  let lacksPrefix = false
  try {
    const file = await run.readFile()
    lacksPrefix = file.prefix === undefined
    const schema = await run.readSchema()
    return await withStore(command, process, async (store) => {
      const local = schema && { prefix: file.prefix ?? '', documents: documentsOf(schema) }
      return run.load(await withSchemaTypes(transferStoreOf(store), file, local), schema, store)
    })
  } catch (error) {
    if (error instanceof ImportError) {
      throw new Error(`${run.source}: ${error.message}${error.option ? hints[error.option] : ''}`)
    }
    if (lacksPrefix && hasCode(error, 'permission-denied')) {
      const message = `${error.message}; to import the keys into a folder, add --prefix`
      throw new MetastoreError(error.code, message, { cause: error })
    }
    const advice = limitAdvice(error)
    throw advice === '' ? error : new Error(messageOf(error) + advice)
  } finally {
    run.progress.clear()
  }
}

class ImportRun {
  readonly progress: ProgressLine
  readonly #path: string
  readonly #flags: Subcommand<'import'>['flags']
  readonly #process: CommandProcess
  readonly #secrets: SecretScreen
  readonly #limits: TransactionLimits
  readonly #reason: string | undefined
  readonly #wait: ImportWait | undefined

  constructor(command: Subcommand<'import'>, process: CommandProcess) {
    this.progress = new ProgressLine(process.stderr)
    this.#path = command.operands[0] ?? ''
    this.#flags = command.flags
    this.#reason = reasonOf(command)
    this.#process = process
    this.#wait = ImportWait.of(command, process)
    this.#secrets = new SecretScreen(command.flags, process)
    this.#limits = {
      maxOperations: this.#positive('max-txn-ops', defaultTransactionLimits.maxOperations),
      maxBytes: this.#positive('max-request-bytes', defaultTransactionLimits.maxBytes),
    }
    if (this.#flags['exit-code'] && !this.#flags['dry-run']) {
      throw configurationError('--exit-code needs --dry-run')
    }
    const { prefix, prune } = this.#flags
    if (prefix !== undefined) rejectWidePrefixes(command, [prefix], prune ? 'delete' : 'read')
    const gap = this.#flags.all ? undefined : emptyLevelProblem(prefix ?? '')
    if (gap) throw configurationError(`import: ${gap}; check for an unset variable, or add --all`)
    // An unset shell variable must not turn validation off.
    if (this.#flags.schema === '') throw configurationError('--schema must not be empty')
  }

  get source(): string {
    return this.#path === '-' ? 'standard input' : excerpt(this.#path)
  }

  async readFile(): Promise<ImportFile> {
    const { format, prefix } = this.#flags
    if (format !== undefined && !isImportFormat(format)) {
      throw configurationError(`--format must be one of ${formats}, not ${quote(format)}`)
    }
    const document = this.#flags.document !== undefined ? this.#positive('document', 1) : undefined
    const bytes = await readBytes(
      this.#path === '-' ? this.#process.stdin : createReadStream(this.#path),
      importLimits.bytes,
    )
    this.progress.show(`parsing ${this.source}`)
    const options = {
      name: this.#path,
      format,
      document,
      typed: typedOf(this.#flags),
      expand: this.#flags.expand,
      prefix: prefix && fromText(prefix),
    } as const
    const file = await readImportFile(bytes, options)
    if (this.#flags.prune && file.prefix === undefined) {
      throw configurationError('--prune needs --prefix, or an export')
    }
    for (const warning of file.warnings) this.#warn(warning)
    return file
  }

  get #reading(): ReadingOptions {
    return { expands: this.#flags.expand }
  }

  async readSchema(): Promise<ValidateFunction | undefined> {
    const path = this.#flags.schema
    if (path === undefined) return undefined
    const { compileSchemaFile } = await import('../../../schema/index.js')
    return compileSchemaFile(path, (message) => this.#warn(message), undefined, this.#reading)
  }

  /** Returns the exit code. */
  async load(
    file: ImportFile,
    schema: ValidateFunction | undefined,
    store: RemoteStore,
  ): Promise<number> {
    const limits = this.#limits
    const { prune } = this.#flags
    const force = this.#flags.force || this.#flags['dry-run']
    // Pruning and validation depend on the whole prefix.
    const prefix = prune ? pruningPrefix(file) : schema && (file.prefix ?? '')
    const transfer = transferStoreOf(store)
    const { entries: current, revision } = await readCurrent(transfer, file, {
      prefix,
      limits,
      onProgress: (count) => this.progress.show(`comparing: ${counted(count, 'key')}`),
    })
    const hasTopic = await readTopics(transfer, file.entries)
    const plan = planImport(file, current, { hasTopic, prune, force, limits })
    if (plan.forced && !this.#flags.force) this.#warn(`warning: ${plan.forced}${hints.force}`)
    if (plan.skipped.length > 0) this.#warn(`skipped ${countClientKeys(plan.skipped, counted)}`)
    const kept = schema ? keptEntries(current, plan) : []
    if (schema) {
      const entries = [...kept, ...importedEntries(file, plan)]
      const problems = schemaProblems(schema, file.prefix ?? '', entries, this.#reading)
      rejectProblems('the schema', problems)
    }
    const mismatch = await findMismatch(store, { changes: plan.changes, file })
    if (mismatch) rejectProblems(mismatch.name, mismatch.problems)
    const { changes } = plan
    const warnings = await importWarnings(changes, {
      prefix: file.prefix,
      limits,
      isDump: file.isDump,
      firstKeys: prefix === undefined ? firstKeysOf(transfer) : undefined,
      hints: { prune: 'add --prune' },
    })
    for (const warning of warnings) this.#warn(`warning: ${warning}`)
    const atomicLimits = await this.#atomicLimits(transfer, plan, prefix)
    await this.#wait?.check(store, file, plan)
    const dryRun = this.#flags['dry-run']
    const finder = await this.#editFinder(store)
    const replaced = await finder?.replacedBy(plan)
    const planned = { plan, replaced, dryRun, revisions: [], undo: [] }
    const { json } = this.#flags
    const keeper = this.#flags['keep-edits'] ? finder : undefined
    if (keeper && replaced?.edits.length) {
      if (dryRun || json) await this.#print(planned, { rejected: true })
      const problem = keptEditsProblem(replaced.edits, this.#secrets, dryRun)
      if (!this.#flags['exit-code']) throw new ImportError(problem)
      this.#warn(`${this.source}: ${problem}`)
      return driftExitCode
    }
    if (dryRun) {
      const adopted = (await keeper?.adoptedBy(plan))?.length || undefined
      await this.#print(planned, { adopted })
      if (adopted && !json) printLine(this.#process.stdout, `Would adopt ${matchedEdits(adopted)}`)
    }
    if (dryRun) return changes.length > 0 && this.#flags['exit-code'] ? driftExitCode : 0
    const signal = stopSignal(this.#process)
    let revisions: readonly number[] = []
    if (changes.length > 0) {
      revisions = await applyImport(store, plan, {
        limits,
        atomicLimits,
        pruned: prune && prefix !== undefined ? { prefix, revision } : undefined,
        validated: schema && { prefix: prefix ?? '', revision, kept },
        reason: this.#reason,
        signal,
        onProgress: (done) => this.progress.show(`importing: ${done} of ${changes.length} changes`),
      })
    }
    const written = revisions.at(-1)
    if (schema && written !== undefined) {
      await validateWritten(schema, store, plan, prefix ?? '', written, this.#reading)
    }
    // etcd has no undo.
    const canUndo = written !== undefined && (finder ?? (await transfer.readAtomicLimits()))
    const undo = canUndo ? undoCommands(revisions, file.prefix, this.#flags.endpoints[0]) : []
    const report = { ...planned, revisions, undo }
    // JSON is one document, so it comes last.
    if (!json) await this.#print(report)
    this.progress.clear()
    const replacedNoEdit = replaced?.edits.every(isAutomaticUndo) ?? false
    const imported = { file, plan, readAt: revision, written, replacedNoEdit }
    const waited = await this.#wait?.run(store, imported, signal)
    const adoption = keeper && (await this.#adopt(store, keeper, plan, signal))
    const { stdout } = this.#process
    if (json) {
      const revision = written ?? adoption?.adoptedRevision
      await this.#print(report, { revision, ...adoption, wait: waited?.json })
    } else {
      for (const line of waited?.lines ?? []) printLine(stdout, line)
      if (adoption) {
        const { adopted, adoptedRevision } = adoption
        printLine(stdout, `Adopted ${matchedEdits(adopted)} (revision ${adoptedRevision})`)
      }
    }
    await drained(stdout)
    for (const problem of waited?.problems ?? []) this.#warn(problem)
    return waited?.exitCode ?? 0
  }

  async #editFinder(store: RemoteStore): Promise<EditFinder | undefined> {
    const finder = await EditFinder.open(store, this.#limits.maxBytes)
    if (finder !== undefined || !this.#flags['keep-edits']) return finder
    throw new Error(
      '--keep-edits needs metastore 0.12.0 or later on every member; nothing was imported',
    )
  }

  /**
   * Writes the edits that the file matches again, so that its next change of them is not rejected.
   * That takes a revision of its own after the wait, so that neither the wait nor an undo sees it.
   * Returns undefined if none is adopted. The import has succeeded, so a failure is only a warning.
   */
  async #adopt(
    store: RemoteStore,
    finder: EditFinder,
    imported: ImportPlan,
    signal: AbortSignal,
  ): Promise<{ adopted: number; adoptedRevision: number | undefined } | undefined> {
    const limits = this.#limits
    try {
      const plan = planRewrite(await finder.adoptedBy(imported), limits)
      const transfer = transferStoreOf(store, this.#reason)
      const atomicity = await readAtomicity(transfer, plan, undefined)
      const atomicLimits = atomicity.isAtomic ? atomicity.atomicLimits : undefined
      const options = { limits, atomicLimits, signal, onProgress: () => {} }
      const outcome = await applyPlan(transfer, plan, options)
      if (!outcome.isComplete) throw outcome.error
      const adopted = plan.changes.length
      return adopted > 0 ? { adopted, adoptedRevision: outcome.revisions.at(-1) } : undefined
    } catch (error) {
      this.#warn(`warning: cannot adopt the edits that the file matches: ${messageOf(error)}`)
      return undefined
    }
  }

  /** Returns the limits of `Keys.Import` if the plan needs it and fits. */
  async #atomicLimits(
    store: TransferStore,
    plan: ImportPlan,
    prefix: string | undefined,
  ): Promise<TransactionLimits | undefined> {
    const atomicity = await readAtomicity(store, plan, prefix)
    if (atomicity.isAtomic) return atomicity.atomicLimits
    if (this.#flags['no-atomic']) return undefined
    const { changes, batches } = plan
    const atomic = atomicity.exceeded
    const { maxOperations, maxBytes } = this.#limits
    const problem =
      `this import is not atomic: ${counted(changes.length, 'change')} need ${batches.length} transactions ` +
      `of at most ${counted(maxOperations, 'operation')} and ${maxBytes} bytes` +
      (atomic
        ? `; one revision holds up to ${atomic.maxOperations} changes and ${atomic.maxBytes} bytes`
        : '')
    if (atomicity.needsConsent) {
      throw new ImportError(
        `${problem}\nnothing was imported, because services would see a mix of old and new values; to accept that, add --no-atomic`,
      )
    }
    this.#warn(problem)
    return undefined
  }

  #print(report: ImportReport, more: object = {}): Promise<void> {
    this.progress.clear()
    return this.#flags.json
      ? printJsonReport(report, more, this.#secrets, this.#process)
      : printReport(report, this.#secrets, this.#process)
  }

  #positive(name: 'document' | 'max-txn-ops' | 'max-request-bytes', fallback: number): number {
    const value = Number(this.#flags[name] ?? fallback)
    if (Number.isSafeInteger(value) && value > 0) return value
    throw configurationError(`--${name} must be a positive integer`)
  }

  #warn(message: string): void {
    this.progress.clear()
    printProblem(this.#process.stderr, message)
  }
}

function matchedEdits(count: number): string {
  return `${counted(count, 'edit')} that the file matches`
}

/** Stops just past the size limit, which the caller then reports. */
async function readBytes(input: AsyncIterable<string | Buffer>, limit: number): Promise<Buffer> {
  const chunks: Buffer[] = []
  let length = 0
  try {
    for await (const chunk of input) {
      chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk)
      length += chunk.length
      if (length > limit) break
    }
  } catch (error) {
    throw new ImportError(messageOf(error))
  }
  return Buffer.concat(chunks)
}

function rejectProblems(schemaName: string, problems: readonly string[]): void {
  if (problems.length === 0) return
  const lines = [`the result would not match ${schemaName}`, ...problems]
  throw new ImportError([...lines, 'nothing was imported'].join('\n'))
}

/** The file's settings, with the values that they have after the import. */
function importedEntries(file: ImportFile, plan: ImportPlan): FileEntry[] {
  const skipped = new Set(plan.skipped)
  const values = new Map(plan.changes.map(({ key, after }) => [key, after]))
  for (const { key, value } of plan.unchangedEntries) values.set(key, value)
  return file.entries
    .filter((entry) => !skipped.has(entry.key) && !holdsOffsets(entry))
    .map((entry) => ({ ...entry, value: values.get(entry.key) ?? entry.value }))
}

/** The stored settings that the import neither sets nor deletes. A client's key is not a setting. */
function keptEntries(current: readonly StoredEntry[], plan: ImportPlan): StoredEntry[] {
  const planned = plannedKeys(plan)
  return current.filter((entry) => !belongsToClient(entry) && !planned.has(entry.key))
}

/** Catches the concurrent changes that the transactions had no room to guard against. */
async function validateWritten(
  schema: ValidateFunction,
  store: RangeStore,
  plan: ImportPlan,
  prefix: string,
  revision: number,
  reading: ReadingOptions,
): Promise<void> {
  const pages: (readonly StoredEntry[])[] = []
  const outcome = `the file was imported (revision ${revision}), but`
  try {
    for await (const { entries } of readPrefix(store, prefix, revision)) pages.push(entries)
  } catch (error) {
    throw new Error(`${outcome} reading it back failed: ${messageOf(error)}`, { cause: error })
  }
  const problems = schemaProblems(
    schema,
    prefix,
    pages.flat().filter(concernsImport(plan)),
    reading,
  )
  if (problems.length === 0) return
  const summary = `${outcome} another client changed the prefix, which no longer matches the schema`
  throw new Error([summary, ...problems].join('\n'))
}
