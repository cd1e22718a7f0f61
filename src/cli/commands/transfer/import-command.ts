import { createReadStream } from 'node:fs'
import { excerpt, quote } from '../../../base/encoding/quoting.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import {
  defaultTransactionLimits,
  formatNames,
  fromText,
  ImportError,
  type ImportFile,
  importLimits,
  isImportFormat,
  planImport,
  pruningPrefix,
  readImportFile,
  type StoredEntry,
  type TransactionLimits,
} from '../../../transfer/index.js'
import { ChangeCount, printDiff, printJsonWithChanges } from '../../output/diff-printing.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { Subcommand } from '../../parsing/command-definition.js'
import { reasonOf } from '../../parsing/request-flags.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal, withStore } from '../client-flags.js'
import { readKeys, readPrefix, type TransferStore } from '../stored-entries.js'
import { applyImport, limitAdvice } from './apply-import.js'

const formats = Object.keys(formatNames).join('|')
const hints = {
  format: `; choose the format with --format ${formats}`,
  document: '; choose one with --document <number>, counted from 1',
}

/** Runs `metastore import`. */
export async function runImport(command: Subcommand, process: CommandProcess): Promise<void> {
  const run = new ImportRun(command, process)
  try {
    const file = await run.readFile()
    await withStore(command, process, (store) => run.load(file, store))
  } catch (error) {
    if (error instanceof ImportError) {
      throw new Error(`${run.source}: ${error.message}${error.option ? hints[error.option] : ''}`)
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
  readonly #flags: Subcommand['flags']
  readonly #process: CommandProcess
  readonly #limits: TransactionLimits
  readonly #reason: string | undefined

  constructor(command: Subcommand, process: CommandProcess) {
    this.progress = new ProgressLine(process.stderr)
    this.#path = command.operands[0] ?? ''
    this.#flags = command.flags
    this.#reason = reasonOf(command)
    this.#process = process
    this.#limits = {
      maxOperations: this.#positive('max-txn-ops', defaultTransactionLimits.maxOperations),
      maxBytes: this.#positive('max-request-bytes', defaultTransactionLimits.maxBytes),
    }
  }

  get source(): string {
    return this.#path === '-' ? 'standard input' : excerpt(this.#path)
  }

  async readFile(): Promise<ImportFile> {
    const [format, prefix] = [this.#flags.get('format'), this.#flags.get('prefix')]
    if (format !== undefined && !isImportFormat(format)) {
      throw configurationError(`--format must be one of ${formats}, not ${quote(format)}`)
    }
    const document = this.#flags.has('document') ? this.#positive('document', 1) : undefined
    const bytes = await this.#readBytes()
    this.progress.show(`parsing ${this.source}`)
    const options = {
      name: this.#path,
      format,
      document,
      prefix: prefix && fromText(prefix),
    } as const
    const file = await readImportFile(bytes, options)
    // An unset shell variable must not select every key.
    if (this.#flags.has('prune') && (file.prefix === undefined || prefix === '')) {
      throw configurationError('--prune needs a non-empty --prefix, or an export without --prefix')
    }
    for (const warning of file.warnings) this.#warn(warning)
    return file
  }

  async load(file: ImportFile, store: TransferStore): Promise<void> {
    const { stdout } = this.#process
    const limits = this.#limits
    const prefix = this.#flags.has('prune') ? pruningPrefix(file) : undefined
    const keys = file.entries.map(({ key }) => key)
    const pages = prefix === undefined ? readKeys(store, keys, limits) : readPrefix(store, prefix)
    const current: StoredEntry[] = []
    let [revision, pageCount] = [0, 0]
    for await (const page of pages) {
      for (const entry of page.entries) current.push(entry)
      revision = page.revision
      const read = prefix === undefined ? ++pageCount * limits.maxOperations : current.length
      this.progress.show(`comparing: ${counted(Math.min(read, keys.length), 'key')}`)
    }
    const plan = planImport(file, current, { prune: prefix !== undefined, limits })
    const { changes, batches } = plan
    if (batches.length > 1) {
      this.#warn(
        `this import is not atomic: ${counted(changes.length, 'change')} need ${batches.length} transactions ` +
          `of at most ${counted(limits.maxOperations, 'operation')} and ${limits.maxBytes} bytes`,
      )
    }
    const dryRun = this.#flags.has('dry-run')
    let written: number | undefined
    if (!dryRun && changes.length > 0) {
      written = await applyImport(store, plan, {
        limits,
        pruned: prefix === undefined ? undefined : { prefix, revision },
        reason: this.#reason,
        signal: stopSignal(this.#process),
        onProgress: (done) => this.progress.show(`importing: ${done} of ${changes.length} changes`),
      })
    }
    this.progress.clear()
    const count = new ChangeCount().add(changes)
    if (this.#flags.has('json')) {
      const result = { ...count.toJSON(), unchanged: plan.unchanged, dryRun, revision: written }
      // Only a dry run shows values, as in the text form: they may be secrets.
      if (dryRun) return printJsonWithChanges(result, changes, this.#process)
      printLine(stdout, JSON.stringify(result))
      return drained(stdout)
    }
    let summary = `${count}, ${plan.unchanged} unchanged`
    if (dryRun) {
      await printDiff(changes, this.#process)
      summary += ' (dry run: nothing was written)'
    } else if (written !== undefined) summary += ` (revision ${written})`
    printLine(stdout, summary)
    await drained(stdout)
  }

  /** Stops just past the size limit, which the parser then reports. */
  async #readBytes(): Promise<Buffer> {
    const chunks: Buffer[] = []
    let length = 0
    try {
      const input = this.#path === '-' ? this.#process.stdin : createReadStream(this.#path)
      for await (const chunk of input) {
        chunks.push(typeof chunk === 'string' ? Buffer.from(chunk) : chunk)
        length += chunk.length
        if (length > importLimits.bytes) break
      }
    } catch (error) {
      throw new ImportError(messageOf(error))
    }
    return Buffer.concat(chunks)
  }

  #positive(name: string, fallback: number): number {
    const value = Number(this.#flags.get(name) ?? fallback)
    if (Number.isSafeInteger(value) && value > 0) return value
    throw configurationError(`--${name} must be a positive integer`)
  }

  #warn(message: string): void {
    this.progress.clear()
    printProblem(this.#process.stderr, message)
  }
}
