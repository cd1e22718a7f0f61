// The log lines that say what a start waits for. An embedded server without a logger emits them as warnings.

import { isAccessFailure } from '../archive/target/index.js'
import { messageOf } from '../base/errors/errors.js'
import { type Logger, silentLogger } from '../base/logging/logger.js'
import type { MemberEnvironment } from './environment.js'

/** Members rarely start at the same instant. */
export const quietMs = 3000

interface WaitDetails {
  readonly missing?: readonly string[]
  readonly error?: unknown
  readonly hint?: string | undefined
}

export function logWait(logger: Pick<Logger, 'warn'>, reason: string, details: WaitDetails): void {
  logger.warn(reason, { decision: 'wait', ...details })
}

/** Awaits `work`, and logs `reason` if that takes long. */
export async function reportIfSlow<T>(
  { clock, logger }: Pick<MemberEnvironment, 'clock' | 'logger'>,
  reason: string,
  work: Promise<T>,
): Promise<T> {
  const timer = clock.schedule(quietMs, () => logWait(logger, reason, {}))
  try {
    return await work
  } finally {
    timer.cancel()
  }
}

/**
 * Returns a logger that passes on only the lines of {@link logWait}, as text and without repeats. A member
 * with data does not wait for its backup or its key, so their errors are passed on too, once for each code.
 */
export function waitLogger(report: (text: string) => void): Logger {
  let last = ''
  const codes = new Set<string>()
  const logger: Logger = {
    ...silentLogger,
    with: () => logger,
    warn(reason, { decision, ...details } = {}) {
      if (decision !== 'wait') return
      const { missing = [], error, hint }: WaitDetails = details
      const text = [reason, ...missing, error && messageOf(error), hint].filter(Boolean).join('; ')
      if (text !== last) report(`is still starting: ${text}`)
      last = text
    },
    error(_message, { error } = {}) {
      if (!isAccessFailure(error)) return
      if (!codes.has(error.code)) report(`cannot write its backup: ${error.message}`)
      codes.add(error.code)
    },
  }
  return logger
}
