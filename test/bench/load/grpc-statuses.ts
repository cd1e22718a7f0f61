import { once } from 'node:events'
import { get } from 'node:https'
import { text } from 'node:stream/consumers'

/** Returns the metrics of a local server, without verifying its certificate. */
export async function scrapeOverTls(port: number): Promise<string> {
  const options = { rejectUnauthorized: false, agent: false }
  const [response] = await once(get(`https://127.0.0.1:${port}/metrics`, options), 'response')
  return await text(response)
}

/**
 * Checks a run of h2load, which sees only HTTP statuses, against the server's metrics before and
 * after it. The requests that are in flight when h2load disconnects may fail.
 * @throws Error if the server counted too few successes or too many failures
 */
export function checkStatuses(
  before: string,
  after: string,
  { completed, inFlight }: { readonly completed: number; readonly inFlight: number },
): void {
  const succeeded = handled(after, true) - handled(before, true)
  const failed = handled(after, false) - handled(before, false)
  if (succeeded >= completed && failed <= inFlight) return
  throw new Error(
    `h2load completed ${completed} requests, but the server counted ${succeeded} successes and ${failed} failures`,
  )
}

function handled(metrics: string, ok: boolean): number {
  return [...metrics.matchAll(/^grpc_server_handled_total\{.*grpc_code="(\w+)".* (\S+)$/gm)]
    .filter(([, code]) => (code === 'OK') === ok)
    .reduce((total, [, , count]) => total + Number(count), 0)
}
