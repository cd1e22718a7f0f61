import { program } from '../../base/caller.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import { certificateNameOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { Sender } from '../../net/rpc/request-limits.js'
import type { Credentials, Store } from '../../store/index.js'
import { KvService } from '../../wire/generated/services.js'
import { withOrigin } from './origin.js'

/**
 * Who can call each method when authentication is enabled. `by-keys` leaves the check to the store.
 * Unlisted methods require the root role, and fail a test.
 */
const allowedTo: Readonly<Record<string, 'everyone' | 'by-keys' | 'users' | 'root'>> = {
  'etcdserverpb.KV': 'by-keys',
  'etcdserverpb.Watch': 'by-keys',
  'etcdserverpb.Lease': 'by-keys',
  'etcdserverpb.Auth': 'by-keys',
  'v3lockpb.Lock': 'by-keys',
  'v3electionpb.Election': 'by-keys',
  'etcdserverpb.Cluster': 'root',
  'etcdserverpb.Cluster/MemberList': 'users',
  'etcdserverpb.Maintenance': 'root',
  'etcdserverpb.Maintenance/Status': 'users',
  // The store requires the root role to activate or deactivate an alarm.
  'etcdserverpb.Maintenance/Alarm': 'users',
  'grpc.health.v1.Health': 'everyone',
  'grpc.reflection.v1.ServerReflection': 'everyone',
  'grpc.reflection.v1alpha.ServerReflection': 'everyone',
  'metastore.v1.Admin': 'users',
  'metastore.v1.Admin/GetPrefixSizes': 'root',
  'metastore.v1.Admin/GetClientActivity': 'root',
  'metastore.v1.History': 'by-keys',
  'metastore.v1.Keys': 'by-keys',
  'metastore.v1.Topics': 'by-keys',
  'metastore.v1.Topics/RegisterBroker': 'root',
  'metastore.v1.Topics/UnregisterBroker': 'root',
  'metastore.v1.Topics/ExportRecords': 'root',
  'metastore.v1.Topics/ListBrokers': 'users',
}

/** Returns undefined for an unlisted method. */
export function allowedCallers(path: string): (typeof allowedTo)[string] | undefined {
  const [, service = '', method = ''] = path.split('/')
  return allowedTo[`${service}/${method}`] ?? allowedTo[service]
}

/** Identifies the caller. A client may use its token on any member as soon as it has logged in on one. */
export function identity({ auth }: Store): Interceptor {
  const identify = (context: CallContext, isStream: boolean, mayWrite: boolean): void => {
    const credentials = () => credentialsOf(context)
    if (context.peer === inProcessPeer) context.caller = program
    else context.caller = isStream ? auth.identifyStream(credentials) : auth.identify(credentials)
    if (mayWrite) context.caller = withOrigin(context.caller, context)
  }
  return ({ kind, path }) => ({
    onCall(context) {
      const isStream = kind !== 'unary'
      const mayWrite = !isStream && path !== KvService.range.path
      identify(context, isStream, mayWrite)
      return auth
        .catchUp(context.caller, () => tokenOf(context), context)
        ?.then(() => identify(context, isStream, mayWrite))
    },
  })
}

/** Enforces permissions for methods that do not access keys. */
export function methodPermissions({ auth }: Store): Interceptor {
  return ({ path }) => {
    const allowed = allowedCallers(path) ?? 'root'
    if (allowed === 'everyone' || allowed === 'by-keys') return undefined
    const required = allowed === 'users' ? 'user' : 'root'
    return { onCall: ({ caller }) => auth.require(required, { caller }) }
  }
}

function tokenOf(context: Sender): string | undefined {
  return context.metadata('token') ?? context.metadata('authorization')?.replace(/^Bearer /, '')
}

export function credentialsOf(context: Sender): Credentials {
  const token = tokenOf(context)
  if (token !== undefined) return { token }
  return { token, commonName: certificateNameOf(context.peer) }
}
