import { identityOf } from '../../base/budgets/fair-queue.js'
import { callBytes, type MemoryBudget } from '../../base/budgets/memory-budget.js'
import type { SharedLimit } from '../../base/budgets/shared-limit.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { CallContext } from '../../net/rpc/call-context.js'
import { clientOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { Interceptor } from '../../net/rpc/interceptor.js'
import type { MethodDescriptor } from '../../net/rpc/method.js'
import { smallRequestBytes } from '../../net/rpc/requests/request-limits.js'
import type { Auth } from '../../store/store.js'
import { WatchService } from '../../wire/generated/services.js'
import { methodRows } from '../../wire/methods.js'

/** While memory is plentiful, this many open calls are not charged, which keeps puts and gets cheap. */
const maxFreeCalls = 1024
/** The memory of an idle stream or a lock waiter, with its handler. */
const streamBytes = 8 * 1024
/** Above that of watches, so that a user at its limit can still renew leases and learn why a watch fails. */
const streamWeight = 6
/** A waiter's name is also in its key, its queue's range and their index entries. */
const requestCopies = 6
/** Less is covered by {@link streamBytes}. */
const minGrowthBytes = 256

/**
 * Charges each open call to its user, or else its certificate or connection. One user's calls
 * therefore fill neither the member's memory nor a queue that all users share. Must follow `identity`.
 */
export function openCallLimits(auth: Auth, budget: MemoryBudget): Interceptor {
  /** Anyone can open connections, so those without a user must not take from the users' limits. */
  const isStranger = ({ caller }: CallContext) => caller.user === undefined && auth.isEnabled
  let freeCalls = 0
  const endFreeCall = () => void freeCalls--
  const chargeCall = (context: CallContext) => {
    if (
      freeCalls < maxFreeCalls &&
      budget.calls.used < budget.calls.capacity / 2 &&
      !context.signal.aborted
    ) {
      freeCalls++
      context.onEnd(endFreeCall)
      return
    }
    // A larger request holds request memory.
    const bytes = callBytes + Math.min(context.receivedBytes, smallRequestBytes)
    charge(context, isStranger(context) ? budget.anonymousCalls : budget.calls, bytes)
  }
  const chargeStream = (context: CallContext, bytes: number) => {
    if (isStranger(context)) charge(context, budget.anonymousCalls, bytes)
    else charge(context, budget.streams, bytes, streamWeight)
  }
  return (method) => {
    if (!isOpenEnded(method)) return { onCall: chargeCall }
    const onCall = (context: CallContext) => chargeStream(context, streamBytes)
    // Each watch is charged for itself, so that it fails alone.
    if (method.path === WatchService.watch.path) return { onCall }
    const requestSizes = new WeakMap<CallContext, { total: number; largest: number }>()
    return {
      onCall,
      /** A handler keeps its latest request. */
      onRequest(_request, context) {
        const sizes = requestSizes.get(context) ?? { total: 0, largest: 0 }
        requestSizes.set(context, sizes)
        const growth = context.receivedBytes - sizes.total - sizes.largest
        sizes.total = context.receivedBytes
        if (growth < minGrowthBytes) return
        sizes.largest += growth
        chargeStream(context, requestCopies * growth)
      },
    }
  }
}

/** Whether the call lasts for as long as its client wants. */
function isOpenEnded({ path, kind }: MethodDescriptor<unknown, unknown>): boolean {
  const { effect, cost } = methodRows.get(path) ?? {}
  return effect === 'enqueue' || (kind !== 'unary' && effect === 'read' && cost === 'waits')
}

function charge(context: CallContext, limit: SharedLimit, bytes: number, weight?: number): void {
  const { peer, caller, signal } = context
  if (peer === inProcessPeer) return
  // Its status may have been sent, and then no listener would release the charge.
  if (signal.aborted) throw signal.reason
  const identity = identityOf(clientOf(peer, caller))
  if (!limit.tryTake(identity, bytes, weight)) throw new MetastoreError('too-many-requests')
  context.onEnd(() => limit.release(identity, bytes))
}
