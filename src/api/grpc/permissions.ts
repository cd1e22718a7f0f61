import { program } from '../../base/caller.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import { certificateNameOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { Sender } from '../../net/rpc/requests/request-limits.js'
import type { Credentials, Store } from '../../store/index.js'
import { KvService } from '../../wire/generated/services.js'
import { methodRows } from '../../wire/methods.js'
import { withOrigin } from './origin.js'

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
    const allowed = methodRows.get(path)?.callers ?? 'root'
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
