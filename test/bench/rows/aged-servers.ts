import type { Servers, Setup } from '../group.js'
import { fillOf } from '../load/jobs.js'

/**
 * Wraps `open`, so that the servers first serve `writes` puts of one key, one at a time. Batched
 * writes would not run the code of a single write often enough for V8 to optimize it.
 */
export function aged<Opened extends Servers>(
  open: (setup: Setup) => Promise<Opened>,
  writes: number,
  portOf: (servers: Opened) => number | Promise<number>,
): (setup: Setup) => Promise<Opened> {
  const puts = fillOf({ kind: 'scattered puts', keys: 1 }, writes)
  if (writes === 0) return open
  return async (setup) => {
    const servers = await open(setup)
    try {
      await setup.generator.measure(await portOf(servers), { ...puts, connections: 1, streams: 1 })
      return servers
    } catch (error) {
      await servers[Symbol.asyncDispose]()
      throw error
    }
  }
}
