// The output that `rollback`, `undo`, `cp` and `mv` share.

import { configurationError } from '../../../base/errors/errors.js'
import type { RemoteStore } from '../../../client/index.js'
import { countClientKeys } from '../../../domain/keys/client-keys.js'
import type { ByteString, Change } from '../../../transfer/index.js'
import {
  ChangeCount,
  describeSkipped,
  printDiff,
  printJsonWithChanges,
} from '../../output/diff-printing.js'
import { keyField } from '../../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import { SecretScreen } from '../../output/secret-screen.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { rejectMismatch, schemaPrefixes } from '../shared/stored-schemas.js'

type PreviewedCommand = Subcommand<'rollback' | 'undo' | 'cp' | 'mv'>

export interface Summary {
  /** The JSON fields that say what the command acts on. */
  readonly subject: object
  /** Such as `nothing to undo`. */
  readonly ifEmpty: string
  readonly warnings: readonly string[]
}

/** Prints changes as they are added, or with `--json` keeps them for the result. */
export class Preview {
  readonly count = new ChangeCount()
  readonly #flags: PreviewedCommand['flags']
  readonly #process: CommandProcess
  readonly #secrets: SecretScreen
  readonly #changes: Change[] = []
  readonly #skipped: ByteString[] = []
  #subject: object = {}
  /** Keeps only the changes that a schema covers, since a rollback can be large. */
  #check: { store: RemoteStore; prefixes: readonly ByteString[]; changes: Change[] } | undefined

  /** @throws MetastoreError `configuration-invalid` */
  constructor({ name, flags }: PreviewedCommand, process: CommandProcess) {
    if (flags.json && !flags['dry-run'] && !flags.yes) {
      throw configurationError(
        `${name}: --json shows no preview to confirm; add --yes or --dry-run`,
      )
    }
    this.#flags = flags
    this.#process = process
    this.#secrets = new SecretScreen(flags, process)
  }

  /** Makes a dry run check its changes against the stored schemas. Call it before {@link add}. */
  async useSchemasOf(store: RemoteStore): Promise<void> {
    if (!this.#flags['dry-run']) return
    this.#check = { store, prefixes: await schemaPrefixes(store), changes: [] }
  }

  async add(changes: readonly Change[]): Promise<void> {
    this.count.add(changes)
    for (const change of changes) {
      if (this.#check?.prefixes.some((prefix) => change.key.startsWith(prefix))) {
        this.#check.changes.push(change)
      }
      if (this.#flags.json) this.#changes.push(change)
    }
    if (this.#flags.json) return
    const masked = changes.map((change) => this.#secrets.mask(change))
    await printDiff(masked, this.#process)
  }

  /** Adds a key that is left to its client. */
  async skip(key: ByteString): Promise<void> {
    this.#skipped.push(key)
    if (!this.#flags.json) await this.print(describeSkipped(key))
  }

  /** Returns whether the changes are to be written. If not, the output is complete. */
  async summarize({ subject, ifEmpty, warnings }: Summary): Promise<boolean> {
    const { count } = this
    this.#subject = subject
    this.#secrets.printHint()
    for (const warning of warnings) printProblem(this.#process.stderr, warning)
    if (this.#check) await rejectMismatch(this.#check.store, { changes: this.#check.changes })
    const skipped =
      this.#skipped.length > 0 ? `, ${countClientKeys(this.#skipped, counted)} skipped` : ''
    if (count.total > 0 && !this.#flags['dry-run']) {
      await this.print(`${count}${skipped}`)
      return true
    }
    const note = count.total === 0 ? ifEmpty : 'dry run: nothing was written'
    await this.finish(`${count}${skipped} (${note})`, count.toJSON())
    return false
  }

  /** Warns if `--force` has applied other changes than those that were shown. */
  warnOfOutcome({ added, changed, deleted }: ReturnType<ChangeCount['toJSON']>): void {
    const applied = `${added} added, ${changed} changed, ${deleted} deleted`
    printProblem(
      this.#process.stderr,
      `warning: keys changed after the preview; in the end ${applied}`,
    )
  }

  /** Prints nothing with `--json`. */
  print(line: string): Promise<void> {
    if (!this.#flags.json) printLine(this.#process.stdout, line)
    return drained(this.#process.stdout)
  }

  /** Prints the last line, or the JSON result. */
  finish(line: string, outcome: object): Promise<void> {
    if (!this.#flags.json) return this.print(line)
    const dryRun = this.#flags['dry-run']
    const result = {
      ...this.#subject,
      ...outcome,
      dryRun,
      skipped: this.#skipped.map((key) => keyField(key)),
    }
    return printJsonWithChanges(result, this.#changes, this.#secrets, this.#process)
  }
}
