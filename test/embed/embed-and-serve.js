import { Metastore } from 'metastore-server'

/** Serves until a client writes a key. */
const [grpcServer] = process.argv.slice(2)
const server = (await Metastore.create({ grpcServer })).ref()
const watches = server.store.watch({
  send({ events }) {
    if (events.length > 0) void server.close()
    return true
  },
})
watches.create({ key: Buffer.of(0), rangeEnd: Buffer.of(0) })
process.stdout.write(`${server.endpoints[0]}\n`)
