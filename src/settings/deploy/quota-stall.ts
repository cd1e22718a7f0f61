// Instances that cannot write their reports cannot say so in them, so only the server knows.

import type { CancelSignal } from '../../base/async/cancel-signal.js'
import { type Clock, pause } from '../../base/time/clock.js'
import { RulesService } from '../../wire/generated/services.js'
import type { InstancesStore } from './follow-instances.js'

const pollMs = 5000

/** Returns the prefix whose quota leaves no room for the reports under `prefix`, if any. Never throws. */
export async function quotaStallOf(
  store: InstancesStore,
  prefix: string,
  signal?: CancelSignal,
): Promise<string | undefined> {
  const request = { reportPrefix: Buffer.from(prefix) }
  // etcd has no quotas, and an outage is reported by the reads of the reports.
  const response = await store
    .call(RulesService.list, request, { signal, repeatable: true })
    .catch(() => undefined)
  return response?.fullPrefixes[0]?.toString()
}

/** Passes each finding of {@link quotaStallOf} to `onStall`, until `signal` aborts. */
export async function pollQuotaStall(
  { store, clock }: { readonly store: InstancesStore; readonly clock: Clock },
  prefix: string,
  signal: CancelSignal,
  onStall: (fullPrefix: string) => void,
): Promise<void> {
  for (;;) {
    await pause(clock, pollMs, signal)
    if (signal.aborted) return
    const stall = await quotaStallOf(store, prefix, signal)
    if (stall !== undefined && !signal.aborted) onStall(stall)
  }
}
