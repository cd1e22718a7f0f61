import { type Credentials, program } from '../../base/caller.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import { certificateNameOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { MethodDescriptor } from '../../net/rpc/method.js'
import type { Sender } from '../../net/rpc/requests/request-limits.js'
import type { Store } from '../../store/index.js'
import { KvService } from '../../wire/generated/services.js'
import { methodRows } from '../../wire/methods.js'
import { withOrigin } from './origin.js'

/** Identifies the caller. A client may use its token on any member as soon as it has logged in on one. */
export function identity({ auth }: Store): Interceptor {
  return (method) => ({
    onCall(context) {
      identify(auth, method, context)
      return auth
        .catchUp(context.caller, () => tokenOf(context), context)
        ?.then(() => identify(auth, method, context))
    },
  })
}

export function identify(
  auth: Store['auth'],
  { kind, path }: MethodDescriptor<unknown, unknown>,
  context: CallContext,
): void {
  // A write that streams its results is authenticated like any other write.
  const isStream = kind !== 'unary' && methodRows.get(path)?.effect !== 'write'
  const credentials = () => credentialsOf(context)
  if (context.peer === inProcessPeer) context.caller = program
  else context.caller = isStream ? auth.identifyStream(credentials) : auth.identify(credentials)
  const mayWrite = !isStream && path !== KvService.range.path
  if (mayWrite) context.caller = withOrigin(context.caller, context)
}

/** Enforces permissions for methods that do not access keys. */
export function methodPermissions({ auth }: Store): Interceptor {
  return (method) => {
    const { callers = 'root', withoutQuorum = false } = methodRows.get(method.path) ?? {}
    if (callers === 'everyone' || callers === 'by-keys') return undefined
    if (callers === 'users') return { onCall: ({ caller }) => auth.require('user', { caller }) }
    return {
      async onCall(context) {
        if (context.peer === inProcessPeer) return
        await auth.untilCurrent({ signal: context.signal, withoutQuorum })
        identify(auth, method, context)
        auth.require(callers === 'owners' ? 'user' : 'root', { caller: context.caller })
      },
    }
  }
}

function tokenOf(context: Sender): string | undefined {
  return (context.metadata('token') ?? context.metadata('authorization'))?.replace(/^Bearer /, '')
}

export function credentialsOf(context: Sender): Credentials {
  const token = tokenOf(context)
  if (token !== undefined) return { token }
  return { token, commonName: certificateNameOf(context.peer) }
}
