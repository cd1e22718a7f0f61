import { type CancelSignal, CancelSource } from '../../../src/base/async/cancel-signal.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { Store } from '../../../src/store/index.js'
import { goClientRetries } from '../../support/retry-rules.js'
import type { CallResult, ClientWorld } from './client-world.js'
import type { Serving, SimulatedMember } from './member.js'

/** The Go client's default backoff. */
const retryDelayMs = 25

/**
 * Sends a write as etcd's Go client does, retrying on any member after each status that it
 * considers safe. Every attempt carries the same tag, so the log checker reports a write that is
 * applied twice.
 */
export async function retryingWrite<T>(
  world: ClientWorld,
  first: { readonly member: SimulatedMember; readonly serving: Serving },
  ask: (store: Store, signal: CancelSignal) => Promise<T>,
): Promise<CallResult<T>> {
  const deadline = new CancelSource()
  const timer = world.clock.schedule(world.scenario.clientTimeoutMs, () => {
    deadline.abort(new MetastoreError('deadline-exceeded'))
  })
  let { member, serving } = first
  try {
    for (;;) {
      const { port, process } = serving
      // A paused process notices the deadline only when it resumes.
      const noticed = new CancelSource()
      deadline.addEventListener('abort', () => process.run(() => noticed.abort(deadline.reason)))
      const { outcome: result, error } = await world.call(member, serving, (store) =>
        port.write(noticed, (signal) => ask(store, signal)),
      )
      if (result === undefined) return { outcome: undefined, error }
      if ('response' in result) return { outcome: result.response, error: undefined }
      const failed = { outcome: undefined, error: result.error }
      if (!goClientRetries(result.status)) return failed
      world.note(`retry after status ${result.status.code}: ${result.status.message}`)
      do {
        await world.wait(retryDelayMs)
        if (deadline.aborted || world.over) return failed
        member = world.anyMember()
      } while (member.serving === undefined)
      serving = member.serving
    }
  } finally {
    timer.cancel()
  }
}
