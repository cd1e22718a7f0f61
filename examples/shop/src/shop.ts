import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { Client } from 'metastore-server/client'
import { sendInvoices, stayRegistered } from './background.js'
import { keysOf } from './keys.js'
import type { Log } from './log.js'
import { routes } from './routes.js'
import { type Environment, SettingsAndSecrets } from './settings.js'

export interface ShopOptions {
  environment: Environment
  /** The address to listen on, which callers must be able to reach. */
  host: string
  port: number
  /** Keeps the stable settings and secrets, for a start during an outage. */
  cacheDirectory?: string
  /** How long the first instance must stay healthy with a change before the others get it. */
  bakeTimeMs?: number
  log: Log
  /** Aborting shuts the service down. */
  signal: AbortSignal
  onListening(url: string): void
}

/** Runs the service until `signal` aborts. Rejects if it cannot start, or a background task fails. */
export async function runShop(client: Client, options: ShopOptions): Promise<void> {
  const { environment, host, port, cacheDirectory, bakeTimeMs, log } = options
  const keys = keysOf(environment)
  let url = ''
  const ready = async (_: unknown, signal: AbortSignal) =>
    (await fetch(`${url}/quote`, { method: 'HEAD', signal })).ok

  await using settings = await client.config([...keys.settings, keys.secrets], SettingsAndSecrets, {
    // An environment may have no overrides.
    required: [keys.settings[0], keys.secrets],
    report: keys.instances,
    rolling: { bakeTimeMs, ready },
    cacheFile: cacheDirectory && join(cacheDirectory, 'settings.cache'),
    onError: (error) => log('settings not updated', { error: String(error) }),
  })
  settings.on('change', ({ revision }) => log('settings changed', { revision }))

  await using server = createServer(routes(settings)).listen(port, host)
  await once(server, 'listening')
  url = `http://${host}:${(server.address() as AddressInfo).port}`
  options.onListening(url)

  // The tasks stop first, so the instance resigns and deregisters before its server closes.
  const failure = new AbortController()
  const signal = AbortSignal.any([options.signal, failure.signal])
  const instance = { client, keys, settings, url, log, signal }
  const fail = (error: unknown) => signal.aborted || failure.abort(error)
  await Promise.all([stayRegistered(instance).catch(fail), sendInvoices(instance).catch(fail)])
  failure.signal.throwIfAborted()
}
