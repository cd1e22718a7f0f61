import { type CancelSignal, CancelSource } from '../../../base/async/cancel-signal.js'
import { prefixRange, toByteString } from '../../../base/encoding/bytes.js'
import { abridge, quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { systemClock } from '../../../base/time/clock.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import {
  connectStore,
  Mirror,
  type MirrorOptions,
  type MirrorProgress,
} from '../../../client/index.js'
import { type Preview, printPreview } from '../../output/dry-run.js'
import { counted, printLine, printProblem } from '../../output/printing.js'
import { ProgressLine } from '../../output/progress-line.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { sameSignalMs, stopSignals } from '../../stop-signals.js'
import { ClientFlags } from '../shared/client-flags.js'

/**
 * Runs `metastore mirror` until interrupted. Returns the exit code, which is 0 only if every change of the source was copied.
 * @throws MetastoreError with a user-facing message
 */
export async function runMirror(
  command: Subcommand<'mirror'>,
  process: CommandProcess,
): Promise<number> {
  const flags = new ClientFlags(command.flags, process.env)
  const from = flags.get('from')
  if (from === undefined) throw configurationError('mirror: --from is required')
  const maxOperations = Number(flags.get('max-txn-ops') ?? 128)
  if (!Number.isSafeInteger(maxOperations) || maxOperations < 1) {
    throw configurationError('--max-txn-ops: must be a positive integer')
  }
  const { overwrite: mayOverwrite, 'overwrite-once': mayOverwriteOnce } = command.flags
  if (mayOverwrite && mayOverwriteOnce)
    throw configurationError('mirror: pass either --overwrite or --overwrite-once')
  const source = connectStore(flags.endpoints('from'), flags.connectOptions('from-'))
  const destination = connectStore(flags.endpoints('to'), flags.connectOptions('to-'))
  const isDryRun = command.flags['dry-run']
  // A dry run's standard output is only its result.
  const report = new Report(
    isDryRun ? process.stderr : process.stdout,
    process.stderr,
    !isDryRun && command.flags.json,
  )
  const options: MirrorOptions = {
    source,
    destination,
    maxOperations,
    range: prefixRange(toByteString(Buffer.from(flags.get('prefix') ?? ''))),
    mayOverwrite,
    mayOverwriteOnce,
    clock: systemClock,
    ...signalsOf(process),
    onProgress: (progress) => report.show(progress),
  }
  const mirror = new Mirror(options)
  let isComplete = false
  let warning: string | undefined
  const work: Promise<Preview | undefined> = isDryRun
    ? previewOf(mirror)
    : mirror.run().then(async (result) => {
        isComplete = result
        if (isComplete) warning = await differenceWarning(options)
        return undefined
      })
  // Client sockets do not keep the process alive.
  const preview = await new ProcessRef().during(work).finally(() => {
    source.close()
    destination.close()
    report.end()
    if (warning !== undefined) printProblem(process.stderr, warning)
    // The last status has not changed if the mirror had caught up before.
    else if (isComplete && process.stderr.isTTY)
      process.stderr.write('the destination is complete\n')
  })
  if (preview !== undefined) await printPreview(preview, command, process)
  return isDryRun || isComplete ? 0 : 1
}

/** The first signal stops the mirror, and a second one skips its final copy. */
function signalsOf(process: CommandProcess): { signal: CancelSignal; forceSignal: CancelSignal } {
  const signal = new CancelSource()
  const forceSignal = new CancelSource()
  let firstMs: number | undefined
  for (const [name] of stopSignals()) {
    process.on(name, () => {
      firstMs ??= systemClock.nowMs()
      const isSecond = systemClock.nowMs() - firstMs >= sameSignalMs
      const source = isSecond ? forceSignal : signal
      source.abort(name)
    })
  }
  return { signal, forceSignal }
}

async function previewOf(mirror: Mirror): Promise<Preview> {
  const fields = await mirror.preview()
  const { added, changed, deleted, keys } = fields
  const listed = (verb: string, named: string[], count: number) => [
    ...named.map((key) => `${verb} ${quote(key)}`),
    ...(count > named.length
      ? [`${verb} ${count - named.length} more; narrow the list with --prefix`]
      : []),
  ]
  const details = [
    ...listed('add', keys.added, added),
    ...listed('change', keys.changed, changed),
    ...listed('delete', keys.deleted, deleted),
  ]
  const action = `add ${counted(added, 'key')}, change ${changed} and delete ${deleted}`
  return { action, details, fields }
}

/** The writers are stopped during the last comparison, so it must be brief. */
const lastComparisonMs = 2000

/** A running mirror notices another client's write only when the source changes that key too. */
async function differenceWarning(options: MirrorOptions): Promise<string | undefined> {
  const hasFlag = options.mayOverwrite || options.mayOverwriteOnce
  const advice = `add ${hasFlag ? '' : '--overwrite-once '}--dry-run to this command`
  const signal = new CancelSource()
  const deadline = options.clock.schedule(lastComparisonMs, () => signal.abort(undefined))
  try {
    const mirror = new Mirror({ ...options, mayOverwrite: true, signal, onProgress() {} })
    const { added, changed, deleted, keys } = await mirror.preview()
    const [key] = [...keys.changed, ...keys.added, ...keys.deleted]
    if (key === undefined) return undefined
    return `the two sides differ in ${counted(added + changed + deleted, 'key')}, such as ${quote(key)}, because a client has written to the destination, or to the source since the stop; to list them, ${advice}`
  } catch {
    return `every change was copied, but the check for other clients' writes at the destination did not finish; to compare the two sides, ${advice}`
  } finally {
    deadline.cancel()
  }
}

/** Interval between progress lines when the output is not a terminal. */
const lineIntervalMs = 10_000

/** Reports progress: in place on a terminal, otherwise as periodic lines. */
class Report {
  readonly #output: NodeJS.WriteStream
  readonly #isTerminal: boolean
  readonly #line: ProgressLine
  readonly #isJson: boolean
  #state: MirrorProgress['kind'] | 'caught-up' | undefined
  #text = ''
  #printed = ''
  #printedAtMs = 0

  constructor(output: NodeJS.WriteStream, stderr: CommandProcess['stderr'], isJson: boolean) {
    this.#isJson = isJson
    this.#output = output
    this.#isTerminal = stderr.isTTY === true
    this.#line = new ProgressLine(stderr)
  }

  show(progress: MirrorProgress): void {
    this.#text = this.#isJson ? jsonOf(progress) : textOf(progress)
    const isCaughtUp = progress.kind === 'following' && progress.behind === 0
    const state = isCaughtUp ? 'caught-up' : progress.kind
    const isNews = state !== this.#state
    this.#state = state
    const isDue = systemClock.nowMs() - this.#printedAtMs >= lineIntervalMs
    if (isNews || (isDue && (this.#isJson || !this.#isTerminal))) this.#print()
    this.#line.show(textOf(progress))
  }

  /** Prints the final status, which shows whether the mirror had caught up. */
  end(): void {
    this.#print()
  }

  #print(): void {
    this.#line.clear()
    if (this.#text !== this.#printed) printLine(this.#output, this.#text)
    this.#printed = this.#text
    this.#printedAtMs = systemClock.nowMs()
  }
}

function jsonOf({ kind: state, ...details }: MirrorProgress): string {
  return JSON.stringify({
    state,
    ...('error' in details ? { error: details.error.message } : details),
  })
}

function textOf(progress: MirrorProgress): string {
  switch (progress.kind) {
    case 'copying':
      return `copying: ${counted(progress.keys, 'key')}`
    case 'following':
      return `following: ${counted(progress.behind, 'revision')} behind`
    case 'waiting':
      return `waiting: ${abridge(progress.error.message)}`
    case 'restarting':
      return `copying again: ${abridge(progress.error.message)}`
    case 'incomplete':
      return `incomplete: ${abridge(progress.error.message)}`
  }
}
