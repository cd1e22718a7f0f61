// `import --wait`: the check before the write, and the wait of `metastore instances` after it.

import { type ByteString, decodeUtf8, fromText } from '../../../base/encoding/byte-string.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError, hasCode, messageOf } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import {
  type Followed,
  type InstanceSurvey,
  type InstancesStore,
  watchInstances,
} from '../../../settings/index.js'
import { type ImportFile, type ImportPlan, plannedKeys } from '../../../transfer/index.js'
import { folderOf } from '../../../transfer/keys/prefix-rule.js'
import { printedCommand } from '../../output/printed-command.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import type { InstancesResult, WaitRequest } from '../instances/check-instances.js'
import { checkWithProgress, waitOf } from '../instances/command-wait.js'
import { listOf } from '../instances/instances-output.js'

export interface Imported {
  readonly file: ImportFile
  readonly plan: ImportPlan
  /** At which the file was compared with the stored keys. */
  readonly readAt: number
  /** Absent if nothing had to be written. */
  readonly written: number | undefined
  readonly replacedNoEdit: boolean
}

export class ImportWait {
  /** The prefix of the reports. */
  readonly #prefix: string
  readonly #wait: WaitRequest
  readonly #flags: Subcommand<'import'>['flags']
  readonly #process: CommandProcess

  /**
   * Returns undefined without `--wait`.
   * @throws MetastoreError `configuration-invalid`
   */
  static of({ flags }: Subcommand<'import'>, process: CommandProcess): ImportWait | undefined {
    const reports = flags.wait
    // An unset shell variable must not make every key a report.
    if (reports === '') {
      throw configurationError('--wait: needs the prefix that the instances report under')
    }
    const wait = waitOf({ ...flags, wait: reports !== undefined })
    return wait && new ImportWait(folderOf(reports ?? ''), wait, flags, process)
  }

  private constructor(
    prefix: string,
    wait: WaitRequest,
    flags: Subcommand<'import'>['flags'],
    process: CommandProcess,
  ) {
    this.#prefix = prefix
    this.#wait = wait
    this.#flags = flags
    this.#process = process
  }

  /** @throws if the wait is bound to fail, so that nothing should be written */
  async check(store: InstancesStore, file: ImportFile, plan: ImportPlan): Promise<void> {
    const problem = await watchInstances(store, systemClock, this.#prefix, undefined).then(
      ({ survey }) => this.#problemIn(survey, file, plan),
      (error: unknown) =>
        `cannot read the reports under ${quote(this.#prefix)}: ${messageOf(error)}` +
        (hasCode(error, 'permission-denied') ? '; --wait needs read access to that prefix' : ''),
    )
    if (problem !== undefined) throw new Error(`${problem}\nnothing was imported`)
  }

  /** After a failure, the last problem says what has become of the import. */
  async run(
    store: InstancesStore,
    { file, plan, readAt, written, replacedNoEdit }: Imported,
    signal: AbortSignal,
  ): Promise<Omit<InstancesResult, 'json'> & { readonly json?: object }> {
    const wroteNothing = written === undefined
    const keys = wroteNothing ? plannedKeys(plan) : undefined
    const change = {
      revision: written ?? readAt,
      prefix: prefixOf(file, plan),
      wroteNothing,
      keys,
      replacedNoEdit,
    }
    const [endpoints] = this.#flags.endpoints
    const request = { prefix: this.#prefix, wait: { ...this.#wait, change }, endpoints }
    const stored = wroteNothing
      ? 'the import wrote nothing, because its values were already stored'
      : `the import (revision ${written}) was written, and this command has not undone it`
    try {
      const result = await checkWithProgress(store, request, this.#process, signal)
      if (result.exitCode === 0) return result
      const undoneAt = written && result.undone?.get(written)
      const outcome = undoneAt
        ? `the import (revision ${written}) was undone by revision ${undoneAt}`
        : stored
      return { ...result, problems: [...result.problems, outcome] }
    } catch (error) {
      const flags = (['expect', 'timeout'] as const).flatMap((name) => {
        const value = this.#flags[name]
        return value === undefined ? [] : [`--${name}`, value]
      })
      if (this.#wait.undoOnReject && !wroteNothing) flags.push('--undo-on-reject')
      const command = printedCommand('instances', [this.#prefix], ['--wait', ...flags], endpoints)
      const problems = [messageOf(error), `${stored}; to wait again, run: ${command}`]
      return { lines: [], problems, exitCode: 1 }
    }
  }

  #problemIn(
    { instances, fleets }: InstanceSurvey,
    file: ImportFile,
    plan: ImportPlan,
  ): string | undefined {
    const keys = [...plannedKeys(plan)]
    const follows = ({ prefixes, exact }: Followed): boolean =>
      prefixes
        .map(fromText)
        .some((prefix) => keys.some((key) => (exact ? key === prefix : key.startsWith(prefix))))
    const unknown = instances.find(({ state, report }) => state === 'unknown' && follows(report))
    if (unknown !== undefined) {
      return `cannot check the instances; --wait needs read access to ${namesOf(unknown.unreadable)}`
    }
    // A record stands for a fleet that is down, which this import may repair.
    const known = [...instances.map(({ report }) => report), ...fleets.map(({ record }) => record)]
    // The instances of a new service can start only once their settings exist.
    if (known.length === 0 || known.some(follows)) return undefined
    return (
      `no instance follows the imported keys under ${quote(prefixOf(file, plan))}: those that report under ${quote(this.#prefix)} ` +
      `follow ${namesOf(known.flatMap(({ prefixes }) => prefixes))}; ` +
      'check --prefix and --wait, or leave out --wait for a service that is not running yet'
    )
  }
}

/** Without a prefix, the deepest folder that has all the keys. */
function prefixOf(file: ImportFile, plan: ImportPlan): string {
  const parentOf = (name: ByteString): ByteString =>
    name.slice(0, name.slice(0, -1).lastIndexOf('/') + 1)
  const keys = [...plannedKeys(plan)]
  let prefix = file.prefix || parentOf(keys[0] ?? '')
  for (const key of keys) while (!key.startsWith(prefix)) prefix = parentOf(prefix)
  return decodeUtf8(prefix) ?? ''
}

function namesOf(prefixes: readonly string[]): string {
  return listOf([...new Set(prefixes)].map(quote))
}
