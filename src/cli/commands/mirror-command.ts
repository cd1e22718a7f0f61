import { prefixRange, toByteString } from '../../base/encoding/bytes.js'
import { abridge } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { systemClock } from '../../base/time/clock.js'
import { ProcessRef } from '../../base/time/process-ref.js'
import { connectStore, Mirror, type MirrorProgress } from '../../client/index.js'
import { counted, printLine } from '../output/printing.js'
import { ProgressLine } from '../output/progress-line.js'
import type { Subcommand } from '../parsing/command-definition.js'
import type { CommandProcess } from '../serve/serve.js'
import { ClientFlags, stopSignal } from './client-flags.js'

/**
 * Runs `metastore mirror` until interrupted.
 * @throws MetastoreError with a user-facing message
 */
export async function runMirror(command: Subcommand, process: CommandProcess): Promise<void> {
  const flags = new ClientFlags(command.flags, process.env)
  const from = flags.get('from')
  if (from === undefined) throw configurationError('mirror: --from is required')
  const maxOperations = Number(flags.get('max-txn-ops') ?? 128)
  if (!Number.isSafeInteger(maxOperations) || maxOperations < 1) {
    throw configurationError('--max-txn-ops: must be a positive integer')
  }
  const source = connectStore(flags.endpoints('from'), flags.connectOptions('from-'))
  const destination = connectStore(flags.endpoints('to'), flags.connectOptions('to-'))
  const report = new Report(process, flags.has('json'))
  const mirror = new Mirror({
    source,
    destination,
    maxOperations,
    range: prefixRange(toByteString(Buffer.from(flags.get('prefix') ?? ''))),
    mayOverwrite: flags.has('overwrite'),
    clock: systemClock,
    signal: stopSignal(process),
    onProgress: (progress) => report.show(progress),
  })
  // Client sockets do not keep the process alive.
  await new ProcessRef().during(mirror.run()).finally(() => {
    source.close()
    destination.close()
    report.end()
  })
}

/** Interval between progress lines when the output is not a terminal. */
const lineIntervalMs = 10_000

/** Reports progress: in place on a terminal, otherwise as periodic lines. */
class Report {
  readonly #process: CommandProcess
  readonly #line: ProgressLine
  readonly #isJson: boolean
  #kind: MirrorProgress['kind'] | undefined
  #text = ''
  #printed = ''
  #printedAtMs = 0

  constructor(process: CommandProcess, isJson: boolean) {
    this.#isJson = isJson
    this.#process = process
    this.#line = new ProgressLine(process.stderr)
  }

  show(progress: MirrorProgress): void {
    this.#text = this.#isJson ? jsonOf(progress) : textOf(progress)
    const isNews = progress.kind !== this.#kind
    this.#kind = progress.kind
    const isDue = systemClock.nowMs() - this.#printedAtMs >= lineIntervalMs
    if (isNews || (isDue && (this.#isJson || !this.#process.stderr.isTTY))) this.#print()
    this.#line.show(textOf(progress))
  }

  /** Prints the final status, which shows whether the mirror had caught up. */
  end(): void {
    this.#print()
  }

  #print(): void {
    this.#line.clear()
    if (this.#text !== this.#printed) printLine(this.#process.stdout, this.#text)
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
  }
}
