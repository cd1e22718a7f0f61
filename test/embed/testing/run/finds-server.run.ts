import { once } from 'node:events'
import { connect } from 'node:net'
import { expect, inject, test } from 'vitest'

test('finds the shared server', async () => {
  const [endpoint = ''] = inject('metastoreEndpoints')
  expect(process.env.METASTORE_ENDPOINTS).toBe(endpoint)
  const [host, port] = endpoint.split(':')
  const socket = connect({ host, port: Number(port) })
  await once(socket, 'connect')
  socket.destroy()
})
