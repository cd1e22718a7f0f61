import { MetastoreError } from '../../../base/errors/errors.js'
import { inProcessPeer } from '../../../net/rpc/in-process-peer.js'
import type { CallOptions, Store } from '../../../store/store.js'
import { methodRows } from '../../../wire/methods.js'
import type { AuditLog } from './audit-log.js'
import { actionOf } from './audit-methods.js'

/** The action of each changing method, and how to find the request in its first argument. */
type Actions = Readonly<Record<string, (argument: never) => [action: string, request: unknown]>>

/** The changing methods of the method table whose embedded name is directly under `prefix`. */
function actionsUnder(prefix: string): Actions {
  const entries = [...methodRows].flatMap(([path, { effect, embedded }]) => {
    const name = embedded?.startsWith(prefix) ? embedded.slice(prefix.length) : undefined
    if (effect === 'read' || name === undefined || name.includes('.')) return []
    const action = actionOf(path)
    return [[name, (request: unknown) => [action, request]]]
  })
  return Object.fromEntries(entries)
}

const storeActions: Actions = {
  ...actionsUnder(''),
  // These take other arguments than their RPC's request.
  defragment: () => ['Maintenance.Defragment', undefined],
  moveLeader: (targetId: bigint) => ['Maintenance.MoveLeader', { targetId }],
}

const serviceActions: Readonly<Record<string, Actions>> = {
  history: actionsUnder('history.'),
  auth: {
    change(change: object) {
      const [field = '', request] = Object.entries(change).find(([, value]) => value) ?? []
      const method = field.charAt(0).toUpperCase() + field.slice(1)
      return [/^(User|Role)/.test(method) ? `Auth.${method}` : `Auth.Auth${method}`, request]
    },
  },
}

/** Wraps the store for the embedding program, whose calls pass no interceptor. */
export function auditedStore<Audited extends Store>(store: Audited, log: AuditLog): Audited {
  return audited(store, storeActions, log)
}

function audited<Target extends object>(target: Target, actions: Actions, log: AuditLog): Target {
  return new Proxy(target, {
    get(_target, name) {
      const value: unknown = Reflect.get(target, name, target)
      if (typeof name !== 'string') return value
      if (typeof value !== 'function') {
        const ofService = actions === storeActions ? serviceActions[name] : undefined
        return ofService && value ? audited(value, ofService, log) : value
      }
      const describe = Object.hasOwn(actions, name) ? actions[name] : undefined
      if (describe === undefined) return value.bind(target)
      return async (argument: never, options?: CallOptions) => {
        const [action, request] = describe(argument)
        const origin = { address: inProcessPeer.address, reason: options?.reason }
        let response: unknown
        try {
          response = await value.call(target, argument, options)
        } catch (thrown) {
          const error = thrown instanceof MetastoreError ? thrown.code : 'server-failed'
          log.record({ action, origin, request, error })
          throw thrown
        }
        log.record({ action, origin, request, response })
        return response
      }
    },
  })
}
