import { afterAll, beforeAll, describe, test } from 'vitest'
import { type Client, connect } from '../../src/client.js'
import { LeaseService } from '../../src/wire/generated/services.js'
import { LeaseRevokeRequest, LeaseTimeToLiveRequest } from '../../src/wire/index.js'
import { ClusterProcesses } from '../support/cluster-processes.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { type LeaderKill, scenarios } from './client-scenarios.js'
import { ClusterClients } from './cluster-clients.js'

/** The first client loses its connection; the second keeps it, to a member without a leader. */
const firstMembers = ['leader', 'follower'] as const
const names = Object.keys(scenarios)

let folder: TemporaryFolder
let cluster: ClusterProcesses
let raw: ClusterClients
let clients: Client[]
const runs = new Map<string, Promise<void>>()

// All scenarios run at once and share one kill, which happens when each has asked for it or failed.
beforeAll(async () => {
  folder = await temporaryFolder('client')
  cluster = await ClusterProcesses.start({ engine: 'memory', folder: folder.path })
  raw = new ClusterClients(cluster.specs)
  const leader = await raw.agreedLeader(cluster.specs)
  const followers = cluster.specs.filter((spec) => spec !== leader)
  const orders = [
    [leader, ...followers],
    [...followers, leader],
  ]
  clients = orders.map((specs) => connect(specs.map(({ endpoint }) => endpoint)))

  const waiting = new Set<string>()
  let arrive: (id: string) => void
  const killed = new Promise<void>((resolve) => {
    arrive = (id) => waiting.add(id).size === clients.length * names.length && resolve()
  }).then(async () => {
    const victim = await raw.agreedLeader(cluster.specs)
    await cluster.kill(victim)
    return victim.name
  })
  const survivor = () => raw.of(cluster.running[0])

  for (const [index, first] of firstMembers.entries()) {
    for (const [number, name] of names.entries()) {
      const id = `${first}-${number}`
      const kill: LeaderKill = {
        id,
        root: clients[index],
        killLeader: () => {
          arrive(id)
          return killed
        },
        newLeader: async () => (await killed.then(() => raw.agreedLeader(cluster.running))).name,
        remainingTtl: async (id) => {
          const request = LeaseTimeToLiveRequest.create({ id })
          return (await survivor().call(LeaseService.leaseTimeToLive, request)).ttl
        },
        revokeLeaseOf: async (key) => {
          const id = await raw.leaseOf(cluster.running[0], key)
          await survivor().call(LeaseService.leaseRevoke, LeaseRevokeRequest.create({ id }))
        },
      }
      const run = scenarios[name](clients[index].namespace(`${id}/`), kill)
      run.catch(() => arrive(id))
      runs.set(`${first} ${name}`, run)
    }
  }
})

afterAll(async () => {
  await Promise.all(clients.map((client) => client.close()))
  raw[Symbol.dispose]()
  await cluster[Symbol.asyncDispose]()
  await folder.remove()
})

describe.each(firstMembers)('across a leader kill, for a client connected to the %s', (first) => {
  test.each(names)('%s', (name) => runs.get(`${first} ${name}`))
})
