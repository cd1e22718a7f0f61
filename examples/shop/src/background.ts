import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout } from 'node:timers/promises'
import {
  type CampaignWork,
  type Client,
  type Config,
  isTemporaryError,
} from 'metastore-server/client'
import type { Keys } from './keys.js'
import type { Log } from './log.js'
import type { Settings } from './settings.js'

export interface Instance {
  client: Client
  keys: Keys
  settings: Config<Settings>
  url: string
  log: Log
  /** Aborts at shutdown. */
  signal: AbortSignal
}

/** Lists this instance's URL for its callers, until shutdown. */
export async function stayRegistered({ client, keys, url, log, signal }: Instance): Promise<void> {
  const key = keys.addresses + randomUUID()
  while (!signal.aborted) {
    try {
      await using _registration = await client.register(key, url, { signal })
      if (!signal.aborted) await once(signal, 'abort')
    } catch (error) {
      // A registration outlasts outages, but creating it needs the cluster.
      if (!isTemporaryError(error)) throw error
      log('not registered yet', { error: String(error) })
      await setTimeout(1000, undefined, { signal })
    }
  }
}

/** Sends invoices whenever this instance is the leader, until shutdown. */
export function sendInvoices({ client, keys, settings, url, log, signal }: Instance) {
  const lead: CampaignWork<void> = async (term, leadership) => {
    log('started leading')
    try {
      for (;;) {
        // Real work goes here. It must stop when `term` aborts, and be safe to repeat.
        const run = JSON.stringify({ by: url, at: new Date() })
        // `ifHeld` rejects the write if this process was paused and another has taken over.
        await client.put(keys.lastInvoiceRun, run, { ifHeld: leadership, signal: term })
        await setTimeout(settings.value.invoiceIntervalSeconds * 1000, undefined, { signal: term })
      }
    } finally {
      log('stopped leading')
    }
  }
  const onError = (error: Error) => log('campaigning again', { error: String(error) })
  return client.campaign(keys.invoiceElection, url, lead, { signal, onError })
}
