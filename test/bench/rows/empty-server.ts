import { selfSigned, writeIdentity } from '../../support/certificates.js'
import type { Servers, Setup } from '../group.js'
import { fillOf } from '../load/jobs.js'

/** A single member that starts with one key. */
export interface EmptyServer extends Servers, Setup {
  readonly port: number
}

export async function openEmptyServer(setup: Setup, { tls = false } = {}): Promise<EmptyServer> {
  const { subject, folder, generator } = setup
  const options = tls ? { identity: writeIdentity(folder, 'server', selfSigned()) } : {}
  const { port, pid, stop } = await subject.start(folder, options)
  try {
    const firstKey = fillOf({ kind: 'ascending puts', first: 0 }, 1)
    await generator.measure(port, { ...firstKey, connections: 1, tls })
    return { ...setup, port, pids: [pid], [Symbol.asyncDispose]: stop }
  } catch (error) {
    await stop()
    throw error
  }
}
