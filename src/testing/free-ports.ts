import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'
import { systemClock } from '../base/clock.js'

/**
 * These ports are below those that operating systems use for outgoing connections. So no connection takes a port before
 * its server has started.
 */
const firstPort = 10_000
const endPort = 32_000
const maxAttempts = 100
/** How long a port is kept from other tests. By then its server listens, also on a busy machine. */
const claimMs = 30_000

/** Finds a port of the loopback interface on which nobody listens, and which no process has got from here lately. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const port = randomInt(firstPort, endPort)
    if ((await claim(port)) && (await isFree(port))) return port
  }
  throw new Error('no free port found')
}

/** Finds `count` different ports, see {@link freePort}. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) ports.add(await freePort())
  return [...ports]
}

/**
 * A port looks free until its server has started. So the UDP port of the same number is
 * held as a sign for tests that run at the same time. False: somebody else holds it.
 */
function claim(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket('udp4').unref()
    socket.once('error', ({ code }: NodeJS.ErrnoException) => {
      socket.close()
      // A sandbox may forbid UDP.
      resolve(code !== 'EADDRINUSE')
    })
    socket.bind({ port, address: '127.0.0.1', exclusive: true }, () => {
      systemClock.schedule(claimMs, () => socket.close())
      resolve(true)
    })
  })
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer()
    server.once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
