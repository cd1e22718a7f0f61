import { Metastore } from 'metastore-server'

/** Embeds a server, uses it and closes it. The process should then exit. */
const [dataDirectory, grpcServer] = process.argv.slice(2)
const server = await Metastore.create({ dataDirectory, grpcServer })
await server.store.put({ key: Buffer.from('a') })
await server.close()
process.stdout.write('closed\n')
