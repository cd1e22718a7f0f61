import { Metastore, MetastoreError, type MetastoreOptions } from 'metastore-server'
import { type Client, connect } from 'metastore-server/client'
import setUpJest from 'metastore-server/jest'

async function main(): Promise<void> {
  const options: MetastoreOptions = { engine: 'memory' }
  const server = await Metastore.create(options)
  await server.client.put('greeting', 'hello')
  console.log(await server.client.get('greeting'))
  await server.close()
  const rejection = await Metastore.create({ engine: 'level' }).catch((error: unknown) => error)
  console.log(rejection instanceof MetastoreError && rejection.code, typeof setUpJest)
}

void main()

// Only compiled: the variable's type includes undefined.
export const fromEnvironment = (): Client => connect(process.env.METASTORE_ENDPOINTS)
export const withConsole: MetastoreOptions = { logger: console }
