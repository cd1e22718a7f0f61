import { expect, test, vi } from 'vitest'
import { silentLogger } from '../../src/base/logging/logger.js'
import { ClientPorts } from '../../src/member/client-ports.js'
import { FakeClock } from '../support/fake-clock.js'

async function listening(canPeersServe: boolean) {
  const [clock, onError] = [new FakeClock(), vi.fn()]
  const ports = new ClientPorts({ clock, logger: silentLogger, onError })
  ports.observe(canPeersServe)
  const listener = await ports.listen(async (isSuspended) => ({
    isOpen: !isSuspended,
    suspend() {
      this.isOpen = false
    },
    async resume() {
      this.isOpen = true
    },
  }))
  /** Returns whether the port is open after the peers have been in a state for a while. */
  const after = async (ms: number, peers: 'serving' | 'down') => {
    ports.observe(peers === 'serving')
    await clock.advance(ms)
    return listener.isOpen
  }
  return { ports, listener, after, onError }
}

test('the port never opens beside serving peers, even during their elections', async () => {
  const { listener, after } = await listening(true)
  expect(listener.isOpen).toBe(false)
  for (const peers of ['down', 'serving', 'down']) expect(await after(4999, peers)).toBe(false)
})

test('the port follows the peers in both directions', async () => {
  const { after } = await listening(false)
  expect(await after(60_000, 'down')).toBe(true)
  expect(await after(500, 'serving')).toBe(true)
  expect(await after(500, 'serving')).toBe(false)
  expect(await after(5000, 'down')).toBe(true)
})

test('a member that gets its data just after its peers keeps its port', async () => {
  const { ports, after } = await listening(false)
  expect(await after(999, 'serving')).toBe(true)
  await ports.open()
  expect(await after(60_000, 'serving')).toBe(true)
})

test('a member that shuts down opens no port', async () => {
  const { ports, after } = await listening(true)
  await after(4999, 'down')
  await ports.stop()
  await ports.open()
  expect(await after(60_000, 'down')).toBe(false)
})

test('a port that was taken meanwhile is reported', async () => {
  const { ports, listener, onError } = await listening(true)
  const error = new Error('in use')
  listener.resume = () => Promise.reject(error)
  await ports.open()
  expect(onError).toHaveBeenCalledExactlyOnceWith(error)
})
