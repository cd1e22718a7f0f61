import { type Level, type Logger as Pino, pino, stdTimeFunctions } from 'pino'
import { inheritOwner } from '../../base/disk/inherit-owner.js'
import { abridge, escapeControls } from '../../base/encoding/quoting.js'
import { boundFields, type TextFilter } from '../../base/logging/log-fields.js'
import { type LogFields, type Logger, logCounts } from '../../base/logging/logger.js'
import { systemClock } from '../../base/time/clock.js'
import type { LogLevel, LogOutput, LogRotation } from '../../member/configuration/index.js'
import { LogQueue } from '../../system/logs/log-queue.js'
import { type LogSink, openSink } from './log-sinks.js'

/** Where log lines go; each call writes one whole line. */
export interface LogDestination {
  write(line: string): void
  readonly isTTY?: boolean
}

export interface LoggingOptions {
  readonly level: LogLevel
  /** Default: `console` on a terminal, otherwise `json`. */
  readonly format: 'json' | 'console' | undefined
  /** Default: `stderr`, as with etcd. */
  readonly outputs?: readonly LogOutput[]
  /** Applies to each file in {@link outputs}. */
  readonly rotation?: LogRotation | undefined
  /** Whether there is an audit log, to which {@link rotation} applies too. */
  readonly hasAuditLog?: boolean
  /** Overrides {@link outputs}. */
  readonly destination?: LogDestination
}

/** etcd's levels and pino's differ in one name. */
const pinoLevels = {
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  error: 'error',
  panic: 'fatal',
  fatal: 'fatal',
} as const satisfies Record<LogLevel, string>

/** The logger of a process, with its outputs. */
export interface ProcessLogger extends Logger {
  /** Plain text for stderr. It never blocks, and stays in order with the log lines. */
  readonly stderr: LogDestination
  /** Waits up to `timeoutMs` for queued lines to be written. Call it before exiting. */
  flush(timeoutMs: number): Promise<void>
}

/** Turns a line of JSON into the line that is written. */
type Format = (json: string) => string

/**
 * Creates the logger of a process. A line is written before the call returns, unless its output is full: see
 * {@link LogQueue}. JSON lines use etcd's names: `level`, `ts`, `caller`, `msg`.
 * @throws MetastoreError `configuration-invalid` for a file that cannot be written
 */
export async function openLogger(options: LoggingOptions): Promise<ProcessLogger> {
  const outputs = options.destination === undefined ? (options.outputs ?? ['stderr']) : []
  const { rotation } = options
  let logger: Logger | undefined
  const onError = (error: unknown) => {
    logger?.warn('failed to rotate the log', { caller: 'cli/serve/logging.ts', error })
  }
  const rotating = rotation && { rotation, nowMs: Date.now, onError }
  const sinks = outputs.map((output) => openSink(output, rotating))
  for (const output of outputs) if (typeof output !== 'string') await inheritOwner(output.path)
  const { isTTY = false } = options.destination ?? { isTTY: sinks.every((sink) => sink.isTTY) }
  const isConsole = (options.format ?? (isTTY ? 'console' : 'json')) === 'console'
  const format = isConsole ? await consoleFormat(isTTY) : jsonFormat
  const queues = sinks.map((sink) => queueFor(sink, format))
  const destinations = options.destination === undefined ? [...queues] : [options.destination]
  const root = pino(
    {
      level: pinoLevels[options.level],
      base: null,
      timestamp: () => stdTimeFunctions.isoTime().replace('"time"', '"ts"'),
      formatters: { level: (level) => ({ level }) },
    },
    {
      write(json) {
        const line = format(json)
        for (const destination of destinations) destination.write(line)
      },
    },
  )
  let stderr = queues[outputs.indexOf('stderr')]
  const writeToStderr = (text: string) => {
    if (stderr === undefined) {
      stderr = queueFor(openSink('stderr'), format)
      queues.push(stderr)
    }
    stderr.write(text)
  }
  // The console format prints some strings raw, so they are escaped before it sees them.
  logger = pinoLogger(root, {}, isConsole ? escapeControls : (text) => text)
  const hasFile = options.hasAuditLog || outputs.some((output) => typeof output !== 'string')
  if (rotation !== undefined && !hasFile) {
    logger.warn('--enable-log-rotation has no effect without a file in --log-outputs', {
      caller: 'cli/serve/logging.ts',
    })
  }
  return Object.assign(logger, {
    stderr: { write: writeToStderr },
    async flush(timeoutMs: number) {
      await Promise.all(queues.map((queue) => queue.flush(timeoutMs)))
    },
  })
}

function queueFor({ write }: LogSink, format: Format): LogQueue {
  const describeGap = (dropped: number) => {
    const header = { level: 'warn', ts: new Date().toISOString(), caller: 'cli/serve/logging.ts' }
    return format(`${JSON.stringify({ ...header, dropped, msg: 'dropped log lines' })}\n`)
  }
  const onDropped = () => logCounts.droppedLines++
  return new LogQueue({ write, describeGap, onDropped, clock: systemClock })
}

/** JSON allows DEL and the C1 controls unescaped, and terminals interpret them. */
function jsonFormat(json: string): string {
  return `${escapeControls(json.trimEnd())}\n`
}

async function consoleFormat(colorize: boolean): Promise<Format> {
  const { prettyFactory } = await import('pino-pretty')
  const pretty = prettyFactory({
    colorize,
    singleLine: true,
    timestampKey: 'ts',
    translateTime: 'SYS:yyyy-mm-dd HH:MM:ss.l',
    ignore: 'caller',
  })
  return (json) => {
    const { hint, ...rest } = JSON.parse(json) as LogFields
    if (typeof hint !== 'string' || !hint.includes('\n')) return pretty(json)
    // The indent keeps a step from passing for a log line.
    return `${pretty(rest)}${hint.replace(/^/gm, '    ')}\n`
  }
}

function pinoLogger(root: Pino, bound: LogFields, filter: TextFilter): Logger {
  const child = root.child(boundFields(bound, filter))
  const method = (level: Level) => (message: string, fields?: LogFields) => {
    if (!child.isLevelEnabled(level)) return
    child[level](boundFields(fields ?? {}, filter), filter(abridge(message)))
  }
  return {
    debug: method('debug'),
    info: method('info'),
    warn: method('warn'),
    error: method('error'),
    fatal: method('fatal'),
    // Derive from the root, because pino duplicates a field that is bound by nested child loggers.
    with: (fields) => pinoLogger(root, { ...bound, ...fields }, filter),
  }
}
