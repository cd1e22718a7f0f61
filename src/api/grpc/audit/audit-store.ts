// Audits in-process requests, which pass no interceptor.
import type { ErrorCode } from '../../../base/errors/error-catalogue.js'
import { inProcessPeer } from '../../../net/rpc/in-process-peer.js'
import type { CallOptions, SetupStore, Step } from '../../../store/index.js'
import { methodRows } from '../../../wire/methods.js'
import { type AuditLog, codeOf } from './audit-log.js'
import { actionOf, isDownload } from './audit-methods.js'

/** Records the changes and downloads that the embedding program makes. */
export function auditStep(log: AuditLog): Step {
  return ({ path, takes, isStream }, next) => {
    const isRead = methodRows.get(path)?.effect === 'read'
    const action = actionOf(path)
    return (...args) => {
      const [argument, options] = args
      if (isRead && !isDownload(action, argument)) return next(...args)
      const request =
        takes === 'nothing' || takes === 'allowStale'
          ? undefined
          : takes === 'targetId'
            ? { targetId: argument }
            : argument
      const { reason } = (options ?? {}) as CallOptions
      const call = { action, request, reason }
      if (isStream) return recordedStream(log, call, next(...args) as AsyncIterable<unknown>)
      return recorded(log, call, () => next(...args))
    }
  }
}

/** Records the users and roles that a member sets up while it starts. */
export function auditedSetup(store: SetupStore, log: AuditLog): SetupStore {
  return {
    range: (request, options) => store.range(request, options),
    auth: {
      status: (options) => store.auth.status(options),
      change(change, options) {
        const [field = '', request] = Object.entries(change).find(([, value]) => value) ?? []
        const method = field.charAt(0).toUpperCase() + field.slice(1)
        const action = /^(User|Role)/.test(method) ? `Auth.${method}` : `Auth.Auth${method}`
        const { reason } = options
        return recorded(log, { action, request, reason }, () => store.auth.change(change, options))
      },
    },
  }
}

interface Call {
  readonly action: string
  readonly request: unknown
  readonly reason: string | undefined
}

function recorded<Response>(
  log: AuditLog,
  { action, request, reason }: Call,
  run: () => Response | Promise<Response>,
): Promise<Response> {
  const origin = { address: inProcessPeer.address, reason }
  return log.recordOutcome({ action, origin, request }, run)
}

async function* recordedStream(
  log: AuditLog,
  { action, request, reason }: Call,
  responses: AsyncIterable<unknown>,
): AsyncGenerator<unknown> {
  // Remains if the reader stops early.
  let error: ErrorCode | undefined = 'context-canceled'
  try {
    yield* responses
    error = undefined
  } catch (thrown) {
    error = codeOf(thrown)
    throw thrown
  } finally {
    log.record({ action, origin: { address: inProcessPeer.address, reason }, request, error })
  }
}
