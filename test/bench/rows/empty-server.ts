import { selfSigned, writeIdentity } from '../../support/certificates.js'
import type { Servers, Setup } from '../group.js'
import { fillOf } from '../load/jobs.js'

/** A single member that starts with one key. */
export interface EmptyServer extends Servers, Setup {
  readonly port: number
}

/** Starts the server and writes its key `puts` times. */
export async function openEmptyServer(
  setup: Setup,
  { tls = false, puts = 1 } = {},
): Promise<EmptyServer> {
  const { subject, folder, generator } = setup
  const options = tls ? { identity: writeIdentity(folder, 'server', await selfSigned()) } : {}
  const { port, pid, stop } = await subject.start(folder, options)
  try {
    const firstKey = fillOf({ kind: 'scattered puts', keys: 1 }, puts)
    await generator.measure(port, { ...firstKey, connections: 1, tls })
    return { ...setup, port, pids: [pid], [Symbol.asyncDispose]: stop }
  } catch (error) {
    await stop()
    throw error
  }
}
