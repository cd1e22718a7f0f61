import { HealthEndpoints } from '../../../src/api/http/status/health.js'
import type { Exchange } from '../../../src/api/http/transport/exchange.js'
import { unbound } from '../../support/bound-store.js'
import type { SimulatedMachine } from './machine.js'

/** Returns the body of a member's `/readyz`, which is `ok` if it passes. */
export async function readyz({ port }: SimulatedMachine, query = ''): Promise<string> {
  let body = 'not serving'
  if (port === undefined) return body
  const respondText = (_status: number, text: string) => {
    body = text.trim()
  }
  const pages = new HealthEndpoints(unbound(port.services.store), port.services.work)
  await pages.checks({ respondText } as Exchange, 'readyz', undefined, new URLSearchParams(query))
  return body
}
