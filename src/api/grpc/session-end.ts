import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { Auth } from '../../store/store.js'
import { methodRows } from '../../wire/methods.js'

/** A timer does not notice a suspended machine or a corrected date. */
const maxWaitMs = 60_000

/**
 * Aborts a session's streams and waiting calls when it expires, or when its user's login changes
 * before that. Must follow `identity`.
 * A write that has begun is never aborted, because clients resend a request after this error.
 */
export function sessionEnd(
  auth: Pick<Auth, 'sessionLeftMs' | 'onLoginChanged'>,
  clock: Clock,
): Interceptor {
  /** The open calls of sessions that expire, by user. */
  const open = new Map<string | undefined, Set<CallContext>>()
  auth.onLoginChanged((user) => {
    for (const context of open.get(user) ?? [])
      context.abort(new MetastoreError('invalid-auth-token'))
  })
  const requireSession = ({ caller }: CallContext): void => {
    if (auth.sessionLeftMs(caller) <= 0) throw new MetastoreError('invalid-auth-token')
  }
  const abortAtExpiry = (context: CallContext): void => {
    const { caller, signal } = context
    // An aborted call's status may have been sent, and then no listener would cancel the timer.
    if (caller.notAfterMs === undefined || signal.aborted) return
    requireSession(context)
    let timer: Timer | undefined
    const check = (): void => {
      const leftMs = auth.sessionLeftMs(caller)
      if (leftMs > 0) timer = clock.schedule(Math.min(leftMs, maxWaitMs), check)
      else context.abort(new MetastoreError('invalid-auth-token'))
    }
    const calls = open.getOrInsertComputed(caller.user, () => new Set())
    calls.add(context)
    context.onEnd(() => {
      timer?.cancel()
      if (calls.delete(context) && calls.size === 0) open.delete(caller.user)
    })
    check()
  }
  /** A call that streams its results is identified before its only request, which can come late. */
  const onRequest = (_request: unknown, context: CallContext): void => {
    requireSession(context)
    const tokenError = context.caller.refresh?.().tokenError
    if (tokenError !== undefined) throw tokenError
  }
  return ({ path, kind }) => {
    const { effect, cost } = methodRows.get(path) ?? {}
    if (kind === 'server-stream')
      return effect === 'write' ? { onRequest } : { onCall: abortAtExpiry, onRequest }
    const isLasting = effect !== 'write' && (kind !== 'unary' || cost === 'waits')
    return isLasting ? { onCall: abortAtExpiry } : undefined
  }
}
