import {
  AuthService,
  ElectionService,
  LeaseService,
  LockService,
} from '../../../../src/wire/generated/services.js'
import { Permission } from '../../../../src/wire/index.js'
import { keysOf, valuesOf } from '../inputs.js'
import type { Job } from '../job.js'
import { each, putOf, take, write } from '../requests.js'
import type { Rpc } from '../rpc.js'

const ttl = 600
const grant = async (rpc: Rpc) => (await rpc.call(LeaseService.leaseGrant, { ttl })).id
const revoke = (rpc: Rpc, id: bigint) => rpc.call(LeaseService.leaseRevoke, { id })
const leavesNothing = { size: 20, baseline: 'etcd', stores: () => [] }

export const coordinationJobs: readonly Job[] = [
  {
    name: 'leases: grant, renew and revoke',
    size: 50,
    baseline: 'etcd',
    rpc: (rpc, { entries }) =>
      each(entries, async () => {
        const id = await grant(rpc)
        const [renewed] = await take(rpc.stream(LeaseService.leaseKeepAlive, { id }), 1)
        await revoke(rpc, id)
        return `${renewed.ttl}`
      }),
    returns: ({ entries }) => entries.map(() => `${ttl}`),
  },
  {
    name: 'revoke a lease with many keys',
    ...leavesNothing,
    size: 500,
    async prepare({ admin, entries, prefix }) {
      await admin.call(LeaseService.leaseGrant, { ttl, id: leaseOf(prefix) })
      await write(admin, entries, leaseOf(prefix))
    },
    rpc: (rpc, { prefix }) => revoke(rpc, leaseOf(prefix)),
  },
  {
    name: 'registrations',
    ...leavesNothing,
    async client(client, { entries, prefix }) {
      const registrations = await each(entries, ([key, value]) => client.register(key, value))
      const { count } = await client.range(prefix, { limit: 1 })
      await each(registrations, (registration) => registration.close())
      return [`${count}`]
    },
    returns: ({ size }) => [`${size}`],
  },
  {
    name: 'a contended lock',
    ...leavesNothing,
    rpc: (rpc, { entries, prefix }) =>
      each(entries, async () => {
        const lease = await grant(rpc)
        const { key } = await rpc.call(LockService.lock, { name: Buffer.from(`${prefix}a`), lease })
        await rpc.call(LockService.unlock, { key })
        await revoke(rpc, lease)
      }),
    client: (client, { entries, prefix }) =>
      each(entries, async () => (await client.lock(`${prefix}a`)).release()),
  },
  {
    name: 'elections',
    ...leavesNothing,
    rpc: (rpc, { entries }) =>
      each(entries, async (entry) => {
        const { key: name, value, lease } = putOf(entry, await grant(rpc))
        const { leader } = await rpc.call(ElectionService.campaign, { name, value, lease })
        const { kv } = await rpc.call(ElectionService.leader, { name })
        await rpc.call(ElectionService.resign, { leader })
        await revoke(rpc, lease)
        return kv.value
      }),
    client: (client, { entries }) =>
      each(entries, async ([name, value]) => {
        await using _leadership = await client.elect(name, value)
        return await client.leader(name)
      }),
    returns: ({ entries }) => valuesOf(entries),
  },
  {
    name: 'grant permissions to a role',
    size: 50,
    baseline: 'etcd',
    async rpc(rpc, { entries, prefix: name }) {
      await rpc.call(AuthService.roleAdd, { name })
      await each(entries, ([key]) => {
        const perm = Permission.create({ key: Buffer.from(key) })
        return rpc.call(AuthService.roleGrantPermission, { name, perm })
      })
      return (await rpc.call(AuthService.roleGet, { role: name })).perm.map(({ key }) => key)
    },
    returns: ({ entries }) => keysOf(entries),
  },
]

/** Returns an ID from the number in a task's prefix. */
function leaseOf(prefix: string): bigint {
  return BigInt(prefix.replace(/\D/g, '')) + 1n
}
