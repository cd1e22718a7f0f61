import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, test } from 'vitest'
import { connect } from '../../src/index.js'

/** grpc-js retries a failed connection attempt within 1.2 s. */
const longerThanBackoffMs = 2000

async function startResettingServer() {
  let connections = 0
  let hasRecovered = false
  const server = createServer((socket) => {
    connections++
    if (hasRecovered) socket.on('error', () => {}).unref()
    else socket.resetAndDestroy()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    connections: () => connections,
    /** Keeps later connections open. */
    recover() {
      hasRecovered = true
    },
    [Symbol.dispose]: () => server.close(),
  }
}

/** Node lists only what keeps the process alive. */
function referencedSockets(): number {
  return process.getActiveResourcesInfo().filter((type) => /TCPSocket|Connect/.test(type)).length
}

async function failToRead(endpoint: string, timeoutMs: number): Promise<void> {
  await using client = connect(endpoint, { timeoutMs })
  await expect(client.get('a')).rejects.toThrow()
}

test('a closed client resumes no connection attempt and leaves no socket after an outage', async () => {
  // Test files share a process.
  const earlierSockets = referencedSockets()
  using server = await startResettingServer()
  using other = await startResettingServer()
  await using client = connect(server.endpoint)
  const read = client.get('a').catch((error) => error.code)
  await expect.poll(server.connections).toBeGreaterThan(3)
  await client.close()
  expect(await read).toBe('client-closed')
  const before = server.connections()
  server.recover()

  await failToRead(other.endpoint, longerThanBackoffMs)
  // The last attempt may have been under way.
  expect(server.connections()).toBeLessThanOrEqual(before + 1)
  await expect.poll(referencedSockets).toBeLessThanOrEqual(earlierSockets)
})
