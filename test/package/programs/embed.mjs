// Uses the installed library on disk, with authentication, in process and over the network.
import assert from 'node:assert/strict'
import { mkdtempSync } from 'node:fs'
import { connect, Metastore } from 'metastore-server'

const auth = { users: { root: { password: 'secret' } } }
const server = await Metastore.create({ dataDirectory: mkdtempSync('data-'), auth })
const client = connect(server.endpoints, { user: 'root', password: 'secret' })
await server.client.put('greeting', 'hello')
assert.equal(await client.get('greeting'), 'hello')
await (await client.lock('job')).release()
await client.close()
await server.close()
console.log('ok')
