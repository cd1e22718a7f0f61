import { openSync } from 'node:fs'
import { type Logger as Pino, pino, stdTimeFunctions } from 'pino'
import { messageOf } from '../base/errors.js'
import type { LogFields, Logger } from '../base/logger.js'
import { describeError } from '../base/logger-adapter.js'
import { configurationError, type LogLevel, type LogOutput } from './configuration/index.js'

/** Where log lines go; each call writes one whole line. */
export interface LogDestination {
  write(line: string): void
  readonly isTTY?: boolean
}

export interface LoggingOptions {
  readonly level: LogLevel
  /** Default: `console` on a terminal, else `json`. */
  readonly format: 'json' | 'console' | undefined
  /** Default: `stderr`, as with etcd. */
  readonly outputs?: readonly LogOutput[]
  /** In place of {@link outputs}. */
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

/**
 * Makes the logger of a process. A line is written before the call returns, so that none is lost
 * when the process ends. JSON lines use etcd's names: `level`, `ts`, `caller`, `msg`.
 * @throws MetastoreError `configuration-invalid` for a file that cannot be written
 */
export async function openLogger(options: LoggingOptions): Promise<Logger> {
  const destination = options.destination ?? allOf(options.outputs ?? ['stderr'])
  const format = options.format ?? (destination.isTTY ? 'console' : 'json')
  const logger = pino(
    {
      level: pinoLevels[options.level],
      base: null,
      timestamp: () => stdTimeFunctions.isoTime().replace('"time"', '"ts"'),
      formatters: { level: (level) => ({ level }) },
      serializers: { error: describeError },
    },
    format === 'console' ? await forPeople(destination) : destination,
  )
  return new PinoLogger(logger, {})
}

function allOf(outputs: readonly LogOutput[]): LogDestination {
  const destinations = outputs.map(openOutput)
  return {
    write: (line) => {
      for (const destination of destinations) destination.write(line)
    },
    isTTY: destinations.every(({ isTTY }) => isTTY),
  }
}

function openOutput(output: LogOutput): LogDestination {
  const { fd, isTTY } = typeof output === 'string' ? process[output] : openFile(output.path)
  const stream = pino.destination({ fd, sync: true })
  // The reader of a pipe has ended, or the disk is full. The member goes on without its log lines.
  stream.on('error', () => {})
  return { write: (line) => stream.write(line), isTTY }
}

/** Appends to a file that exists. */
function openFile(path: string): { readonly fd: number; readonly isTTY: boolean } {
  try {
    return { fd: openSync(path, 'a', 0o600), isTTY: false }
  } catch (error) {
    throw configurationError(`log-outputs: ${messageOf(error)}`, error)
  }
}

async function forPeople(destination: LogDestination): Promise<LogDestination> {
  const { prettyFactory } = await import('pino-pretty')
  const pretty = prettyFactory({
    colorize: destination.isTTY ?? false,
    singleLine: true,
    timestampKey: 'ts',
    translateTime: 'SYS:yyyy-mm-dd HH:MM:ss.l',
    ignore: 'caller',
  })
  return { write: (line) => destination.write(pretty(line)) }
}

class PinoLogger implements Logger {
  readonly #root: Pino
  readonly #fields: LogFields
  readonly #pino: Pino

  constructor(root: Pino, fields: LogFields) {
    this.#root = root
    this.#fields = fields
    this.#pino = root.child(fields)
  }

  debug(message: string, fields: LogFields = {}): void {
    this.#pino.debug(fields, message)
  }

  info(message: string, fields: LogFields = {}): void {
    this.#pino.info(fields, message)
  }

  warn(message: string, fields: LogFields = {}): void {
    this.#pino.warn(fields, message)
  }

  error(message: string, fields: LogFields = {}): void {
    this.#pino.error(fields, message)
  }

  fatal(message: string, fields: LogFields = {}): void {
    this.#pino.fatal(fields, message)
  }

  with(fields: LogFields): Logger {
    // Made from the root, because pino writes a field twice when a child and its child both have it.
    return new PinoLogger(this.#root, { ...this.#fields, ...fields })
  }
}
