import type { LogFields, Logger } from '../../src/base/logging/logger.js'

export interface Line {
  readonly level: string
  readonly message: string
  readonly fields: LogFields | undefined
}

/** Returns a logger that appends to `lines`. */
export function recordingLogger(lines: Line[]): Logger {
  const at = (level: string) => (message: string, fields?: LogFields) => {
    lines.push({ level, message, fields })
  }
  const logger: Logger = {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    fatal: at('fatal'),
    with: () => logger,
  }
  return logger
}
