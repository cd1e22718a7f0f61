import { MetastoreCluster, TestClock } from 'metastore-server'

/** Runs slow, multi-member operations on a cluster and never closes it. */
const clock = new TestClock()
const cluster = await MetastoreCluster.create(3, { clock })
await cluster.kill((await cluster.leader()).name)
const { store, client } = await cluster.leader()
const { id } = await store.leaseGrant({ ttl: 10 })
await store.put({ key: 'key', value: 'value', lease: id })
const before = await client.get('key')
await clock.advance('10s')
process.stdout.write(`${before}, then ${await client.get('key')}\n`)
