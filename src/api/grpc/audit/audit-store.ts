import { MetastoreError } from '../../../base/errors/errors.js'
import { inProcessPeer } from '../../../net/rpc/in-process-peer.js'
import type { CallOptions, Store } from '../../../store/store.js'
import type { AuditLog } from './audit-log.js'

/** The action of each changing method, and how to find the request in its first argument. */
type Actions = Readonly<Record<string, (argument: never) => [action: string, request: unknown]>>

const as =
  (action: string) =>
  (request: unknown): [string, unknown] => [action, request]

const storeActions: Actions = {
  put: as('KV.Put'),
  deleteRange: as('KV.DeleteRange'),
  txn: as('KV.Txn'),
  compact: as('KV.Compact'),
  leaseGrant: as('Lease.LeaseGrant'),
  leaseRevoke: as('Lease.LeaseRevoke'),
  alarm: as('Maintenance.Alarm'),
  downgrade: as('Maintenance.Downgrade'),
  defragment: () => ['Maintenance.Defragment', undefined],
  moveLeader: (targetId: bigint) => ['Maintenance.MoveLeader', { targetId }],
}

const serviceActions: Readonly<Record<string, Actions>> = {
  history: { rollback: as('History.Rollback') },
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
