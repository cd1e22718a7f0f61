import { abridge } from '../base/encoding/quoting.js'
import { boundFields } from '../base/logging/log-fields.js'
import { type LogFields, type Logger, silentLogger } from '../base/logging/logger.js'

/**
 * The subset of `console` that metastore uses, with the message first. Fatal messages go to
 * `error`.
 */
export interface ConsoleLike {
  debug(message: string, fields?: LogFields): void
  info(message: string, fields?: LogFields): void
  warn(message: string, fields?: LogFields): void
  error(message: string, fields?: LogFields): void
}

/** The subset of a pino logger that metastore uses, with the fields first. */
export interface PinoLike {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
  fatal(fields: object, message: string): void
  /** Never called; it distinguishes pino from loggers that take the message first. */
  child(bindings: never): unknown
}

/**
 * {@link PinoLike} as a member of a union. The second overload lets `info('text')` be called on the
 * union. TypeScript ignores overloads with different type parameters when it infers the parameters
 * of an inline logger's methods, so those come from {@link Logger}.
 */
type PinoOption = Pick<PinoLike, 'child'> & Record<Level, PinoOverloads['write']>

interface PinoOverloads {
  write<_Distinct>(fields: object, message: string): void
  write(first: unknown, second?: unknown): void
}

/** Any logger that the public API accepts. */
export type LoggerOption = Logger | ConsoleLike | PinoOption

type Level = Exclude<keyof Logger, 'with'>
type WriteLine = (level: Level, message: string, fields: LogFields) => void

export function isLoggerOption(value: unknown): value is LoggerOption {
  return hasMethods(value, 'with') || hasMethods(value, 'debug', 'info', 'warn', 'error')
}

/** Adapts `console` or a pino logger. A {@link Logger} is returned unchanged. */
export function toLogger(target: LoggerOption | undefined): Logger {
  if (target === undefined) return silentLogger
  if (isLogger(target)) return target
  if (isPino(target)) {
    return adapter((level, message, fields) => target[level](fields, message), {})
  }
  return adapter((level, message, fields) => {
    const method = level === 'fatal' ? 'error' : level
    if (Object.keys(fields).length === 0) target[method](message)
    else target[method](message, fields)
  }, {})
}

function isLogger(target: LoggerOption): target is Logger {
  return hasMethods(target, 'with')
}

/** winston also has `child`, but takes the message first and has no `fatal`. */
function isPino(target: LoggerOption): target is PinoOption {
  return hasMethods(target, 'child', 'fatal')
}

function hasMethods(value: unknown, ...names: readonly string[]): boolean {
  if (typeof value !== 'object' || value === null) return false
  return names.every((name) => typeof Reflect.get(value, name) === 'function')
}

/** Merges bound fields here, because pino's `child` duplicates fields that the parent also has. */
function adapter(write: WriteLine, bound: LogFields): Logger {
  const method = (level: Level) => (message: string, fields?: LogFields) => {
    const entries = Object.entries(boundFields({ ...bound, ...fields }))
    const plainFields = Object.fromEntries(entries.map(([name, value]) => [name, plain(value)]))
    write(level, abridge(message), plainFields)
  }
  return {
    debug: method('debug'),
    info: method('info'),
    warn: method('warn'),
    error: method('error'),
    fatal: method('fatal'),
    with: (fields) => adapter(write, { ...bound, ...fields }),
  }
}

/** Converts bigints to strings, because JSON parsers would round 64-bit IDs. */
function plain(value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString()
  return Array.isArray(value) ? value.map(plain) : value
}
