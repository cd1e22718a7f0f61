import { connect } from 'metastore-server'

/** A process that uses a network client and never closes it. */
const [endpoint = ''] = process.argv.slice(2)
const client = connect(endpoint)
await client.put('key', 'value')
const changes = client.watch('key', { from: 2 })
await changes.next()
await changes.return()
await client.lock('forgotten')
process.stdout.write(`${await client.get('key')}\n`)
