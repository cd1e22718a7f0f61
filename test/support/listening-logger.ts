import { type LogFields, type Logger, silentLogger } from '../../src/base/logging/logger.js'

/** Returns a logger that calls the listener for a line's message, and discards other lines. */
export function listeningLogger(listeners: Record<string, (fields: LogFields) => unknown>): Logger {
  const log = (message: string, fields: LogFields = {}) => void listeners[message]?.(fields)
  const logger: Logger = { ...silentLogger, info: log, warn: log, with: () => logger }
  return logger
}

/** Returns a logger that passes background errors to `listener`, and other lines to `others`. */
export function backgroundErrorLogger(
  listener: (what: string, error: unknown) => unknown,
  others: Parameters<typeof listeningLogger>[0] = {},
): Logger {
  return listeningLogger({
    'background task failed': ({ what, error }) => listener(String(what), error),
    ...others,
  })
}
