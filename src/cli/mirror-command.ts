import { prefixRange, toByteString } from '../base/bytes.js'
import { systemClock } from '../base/clock.js'
import { ProcessRef } from '../base/process-ref.js'
import { abridge, excerpt } from '../base/quoting.js'
import { connectStore, Mirror, type MirrorProgress } from '../client/index.js'
import { configurationError } from '../member/configuration/index.js'
import { ClientFlags, connectionFlags, stopSignal } from './client-flags.js'
import { printLine } from './printing.js'
import { ProgressLine } from './progress-line.js'
import type { CommandProcess } from './serve.js'

export const usage = `Usage: metastore mirror --from <urls> [flags]

Copy all keys from a running etcd or metastore cluster to another one, then replicate changes until
interrupted. The destination assigns its own revisions. Leases are not copied: a leased key is
deleted when the source deletes it.

  --from <urls>              Source endpoints, all in one cluster
  --to <urls>                Destination endpoints (default: 127.0.0.1:2379)
  --prefix <text>            Copy only keys with this prefix (default: all keys)
  --overwrite                Overwrite existing keys and delete those missing from the source;
                             also required to resume an earlier mirror
  --max-txn-ops <number>     Maximum operations per destination transaction (default: 128)

Connection flags for the source (use --to-* for the destination):
  --from-cacert <path>         CA certificates (PEM) for verifying the server
  --from-cert, --from-key      Client certificate and private key (PEM)
  --from-user <name:password>  Credentials, if authentication is enabled
  --from-password <password>   Password, if --from-user has only a name`

/**
 * Runs `metastore mirror` until interrupted.
 * @throws MetastoreError with a user-facing message
 */
export async function runMirrorCommand(
  words: readonly string[],
  process: CommandProcess,
): Promise<void> {
  const { env, stdout } = process
  const named = ['from', 'to', 'prefix', 'max-txn-ops']
  const connections = [...connectionFlags('from-'), ...connectionFlags('to-')]
  const flags = new ClientFlags(
    'mirror',
    words,
    env,
    [...named, ...connections],
    ['overwrite', 'help'],
  )
  if (flags.has('help')) {
    stdout.write(`${usage}\n`)
    return
  }
  const [stray] = flags.operands
  if (stray !== undefined) throw configurationError(`mirror: unexpected argument ${excerpt(stray)}`)
  const from = flags.get('from')
  if (from === undefined) throw configurationError('mirror: --from is required')
  const maxOperations = Number(flags.get('max-txn-ops') ?? 128)
  if (!Number.isSafeInteger(maxOperations) || maxOperations < 1) {
    throw configurationError('--max-txn-ops: must be a positive integer')
  }
  const source = connectStore(from.split(','), flags.connectOptions('from-'))
  const to = (flags.get('to') ?? '127.0.0.1:2379').split(',')
  const destination = connectStore(to, flags.connectOptions('to-'))
  const report = new Report(process)
  const mirror = new Mirror({
    ...{ source, destination, maxOperations },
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
  #kind: MirrorProgress['kind'] | undefined
  #text = ''
  #printed = ''
  #printedAtMs = 0

  constructor(process: CommandProcess) {
    this.#process = process
    this.#line = new ProgressLine(process.stderr)
  }

  show(progress: MirrorProgress): void {
    this.#text = textOf(progress)
    const isNews = progress.kind !== this.#kind
    this.#kind = progress.kind
    const isDue = systemClock.nowMs() - this.#printedAtMs >= lineIntervalMs
    if (isNews || (isDue && !this.#process.stderr.isTTY)) this.#print()
    this.#line.show(this.#text)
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

function textOf(progress: MirrorProgress): string {
  switch (progress.kind) {
    case 'copying':
      return `copying: ${progress.keys} keys`
    case 'following':
      return `following: ${progress.behind} revisions behind`
    case 'waiting':
      return `waiting: ${abridge(progress.error.message)}`
    case 'restarting':
      return `copying again: ${abridge(progress.error.message)}`
  }
}
