// Audits in-process requests, which pass no interceptor.
import { MetastoreError } from '../../../base/errors/errors.js'
import { inProcessPeer } from '../../../net/rpc/in-process-peer.js'
import type { CallOptions, SetupStore, Step } from '../../../store/index.js'
import { methodRows } from '../../../wire/methods.js'
import type { AuditLog } from './audit-log.js'
import { actionOf } from './audit-methods.js'

/** Records the changes that the embedding program makes. */
export function auditStep(log: AuditLog): Step {
  return ({ path, takes }, next) => {
    if (methodRows.get(path)?.effect === 'read') return next
    const action = actionOf(path)
    return (argument, options) => {
      const request =
        takes === 'nothing' ? undefined : takes === 'targetId' ? { targetId: argument } : argument
      const { reason } = (options ?? {}) as CallOptions
      return recorded(log, { action, request, reason }, () => next(argument, options))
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

interface Change {
  readonly action: string
  readonly request: unknown
  readonly reason: string | undefined
}

async function recorded<Response>(
  log: AuditLog,
  { action, request, reason }: Change,
  run: () => Response | Promise<Response>,
): Promise<Response> {
  const origin = { address: inProcessPeer.address, reason }
  let response: Response
  try {
    response = await run()
  } catch (thrown) {
    const error = thrown instanceof MetastoreError ? thrown.code : 'server-failed'
    log.record({ action, origin, request, error })
    throw thrown
  }
  log.record({ action, origin, request, response })
  return response
}
