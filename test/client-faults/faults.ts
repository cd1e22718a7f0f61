import { setTimeout as sleep } from 'node:timers/promises'
import type { Cluster } from './cluster.js'
import type { NameFault } from './names.js'
import type { Network } from './network.js'
import type { Observations } from './observations.js'
import { type Fault, type FaultName, longOutageMs } from './plan.js'
import type { Conditions } from './proxy.js'

export interface World {
  readonly cluster: Cluster
  /** One per client. */
  readonly networks: readonly Network[]
  readonly seen: Observations
}

/** Injects a fault, and removes it before it resolves. */
type Injection = (world: World, fault: Fault) => Promise<void>

export const injections: Record<FaultName, Injection> = {
  delay: under({ delayMs: 300 }),
  'low-bandwidth': under({ bytesPerSecond: 4000 }),
  stall: under({ outage: 'stall' }),
  drop: under({ outage: 'drop' }),
  'drop-responses': under({ outage: 'drop-responses' }),
  refuse: under({ outage: 'refuse' }),
  'slow-names': withNames('slow'),
  'failing-names': withNames('failing'),
  'unknown-names': withNames('unknown'),

  /** The delay keeps requests in flight. */
  resets: (world, fault) =>
    during(world, fault, { delayMs: 20 }, async () => {
      for (let elapsedMs = 0; elapsedMs < fault.durationMs; elapsedMs += 270) {
        await sleep(270)
        for (const proxy of proxiesOf(world, fault)) proxy.reset()
      }
    }),

  restart: ({ cluster }, { member = 0, durationMs }) => restart(cluster, [member], durationMs),
  'restart-all': ({ cluster }, { durationMs }) =>
    restart(cluster, cluster.specs.keys(), durationMs),
  'quorum-loss'({ cluster }, { member = 0, durationMs }) {
    const others = [...cluster.specs.keys()].filter((index) => index !== member)
    return restart(cluster, others.length > 0 ? others : [member], durationMs)
  },

  async 'leaderless-member'({ cluster }, { member = 0, durationMs }) {
    await cluster.replaceWithLeaderless(member)
    await sleep(durationMs)
    await restart(cluster, [member], 0)
  },

  /** Clients that are cut off miss revisions, which are then compacted. */
  compaction: (world, fault) =>
    during(world, fault, { outage: 'refuse' }, async () => {
      await sleep(fault.durationMs)
      const revision = await world.cluster.direct((client) => client.put('compaction', ''))
      world.seen.compactedRevision = revision
      await world.cluster.compact(revision)
    }),

  /** Loses the writes after the backup. No lock survives that safely, so clients stay cut off for more than a TTL. */
  async restore(world, fault) {
    const { cluster, seen } = world
    await cluster.backUp()
    await sleep(300)
    const everywhere = { ...fault, clients: [...world.networks.keys()], member: undefined }
    await during(world, everywhere, { outage: 'refuse' }, async () => {
      await sleep(longOutageMs)
      await seen.readWrites(cluster)
      seen.wasRestored = true
      await cluster.restore(fault.revisions)
      seen.keysBeforeRestore = seen.acknowledgedKeys.length
    })
  },
}

function proxiesOf({ networks }: World, { clients, member }: Fault) {
  return clients.flatMap((client) => {
    const { proxies } = networks[client] as Network
    return proxies.filter((_, index) => member === undefined || index === member % proxies.length)
  })
}

export async function during(
  world: World,
  fault: Fault,
  set: Conditions,
  action: () => Promise<void>,
) {
  for (const proxy of proxiesOf(world, fault)) proxy.set(set)
  await action()
  for (const proxy of proxiesOf(world, fault)) proxy.set({})
}

function under(conditions: Conditions): Injection {
  return (world, fault) => during(world, fault, conditions, () => sleep(fault.durationMs))
}

/** Also resets the connections, so that clients have to look the names up. */
function withNames(nameFault: NameFault): Injection {
  return async (world, fault) => {
    const names = fault.clients.flatMap((client) => world.networks[client]?.names ?? [])
    for (const name of names) name.set(nameFault)
    for (const proxy of proxiesOf(world, fault)) proxy.reset()
    await sleep(fault.durationMs)
    for (const name of names) name.set(undefined)
  }
}

async function restart(cluster: Cluster, members: Iterable<number>, downMs: number): Promise<void> {
  await cluster.kill(members)
  await sleep(downMs)
  await cluster.startStopped()
}
