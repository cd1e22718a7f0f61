import type { LogFields, Logger } from '../../../src/base/logging/logger.js'

export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error' | 'fatal'
  readonly message: string
  readonly fields: LogFields
}

/** A logger that passes every line to `record`. */
export function recordingLogger(record: (line: LogLine) => void, bound: LogFields = {}): Logger {
  const at = (level: LogLine['level']) => (message: string, fields?: LogFields) =>
    record({ level, message, fields: { ...bound, ...fields } })
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    with: (fields) => recordingLogger(record, { ...bound, ...fields }),
  }
}
