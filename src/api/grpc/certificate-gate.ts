// The rules for a client that `--login-without-client-cert` admitted without a certificate.

import type { Caller } from '../../base/caller.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import type { Interceptor, MethodInterceptor } from '../../net/rpc/interceptor.js'
import type { Store } from '../../store/store.js'
import { AuthService } from '../../wire/generated/services.js'
import type { AuthenticateRequest } from '../../wire/index.js'
import { methodRows } from '../../wire/methods.js'

/**
 * Lets a client without a certificate log in and use that session, and nothing else. It covers
 * every method, also those that need no login otherwise. Must directly follow `identity`.
 */
export function certificateGate(store: Store): Interceptor {
  const { auth } = store
  /** Calls that would otherwise go on without any permission check once authentication is off. */
  const lasting = new Set<CallContext>()
  auth.onDisabled(() => {
    for (const context of lasting) context.abort(new MetastoreError('permission-denied'))
  })
  return ({ path, kind }) => {
    if (path === AuthService.authenticate.path) return loginGate(store)
    const { callers = 'root', effect } = methodRows.get(path) ?? {}
    // An aborted write may still be applied, so it is left to finish.
    const isLasting = effect === 'enqueue' || (kind !== 'unary' && effect !== 'write')
    const onCall = (context: CallContext) => {
      if (!context.peer.lacksCertificate) return
      requireSession(store, context.caller)
      // Its own check catches up first, and so may find a root role that is unknown here.
      if (callers === 'root') throw new MetastoreError('permission-denied')
      if (!isLasting) return
      // Its status may have been sent, and then no listener would remove it.
      if (context.signal.aborted) throw context.signal.reason
      lasting.add(context)
      context.onEnd(() => lasting.delete(context))
    }
    if (kind === 'unary') return { onCall }
    return {
      onCall,
      /** A client can open a stream, and hold back its request until it would gain more by it. */
      onRequest(_request, context) {
        if (!context.peer.lacksCertificate) return
        requireAuthentication(store)
        rejectRoot(store, context.caller)
      },
    }
  }
}

/** @throws MetastoreError unless `caller` has a session that may be used without a certificate */
export function requireSession(store: Store, caller: Caller): void {
  requireAuthentication(store)
  store.auth.require('user', { caller })
  rejectRoot(store, caller)
}

function loginGate(store: Store): MethodInterceptor {
  return {
    onCall(context) {
      if (context.peer.lacksCertificate) requireAuthentication(store)
    },
    /** Precedes the password check, so that strangers cannot guess root's password. */
    onRequest(request, context) {
      if (context.peer.lacksCertificate && store.auth.isRoot((request as AuthenticateRequest).name))
        throw new MetastoreError('login-failed')
    },
  }
}

/** While authentication is off, the certificate is the only protection. */
function requireAuthentication({ auth, gate }: Store): void {
  if (!gate.isOpen) throw new MetastoreError('no-leader')
  if (!auth.isEnabled) throw new MetastoreError('permission-denied')
}

function rejectRoot({ auth }: Store, { user }: Caller): void {
  if (auth.isRoot(user)) throw new MetastoreError('permission-denied')
}
