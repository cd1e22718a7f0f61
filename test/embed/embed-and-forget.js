import { connect, Metastore } from 'metastore-server'

/**
 * Embeds two servers, one with a data directory, uses them in process and over the network, and
 * closes neither.
 */
const [dataDirectory, grpcServer, engine] = process.argv.slice(2)
const servers = [
  await Metastore.create({ grpcServer, seed: { seeded: 'yes' } }),
  await Metastore.create({ grpcServer, dataDirectory, engine }),
]
for (const { store, endpoints } of servers) {
  const client = connect(endpoints)
  await client.put('by-client', '1')
  await client.close()
  await store.leaseGrant({ ttl: 3600 })
  await store.put({ key: Buffer.from('by-store'), value: Buffer.from('2') })
}
process.stdout.write('written\n')
