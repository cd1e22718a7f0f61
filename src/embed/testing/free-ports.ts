import { randomInt } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { createServer } from 'node:net'
import { systemClock } from '../../base/time/clock.js'

/**
 * Below the ephemeral port range, so that an outgoing connection cannot take a port before its
 * server starts.
 */
const firstPort = 10_000
const endPort = 32_000
const maxAttempts = 100
/** How long a port stays reserved. Long enough for its server to start, even on a busy machine. */
const claimMs = 30_000

/** Finds an unused loopback port that this function has not recently returned to any process. */
export async function freePort(): Promise<number> {
  for (let attempt = 0; attempt < maxAttempts; attempt++) {
    const port = randomInt(firstPort, endPort)
    if ((await claim(port)) && (await isFree(port))) return port
  }
  throw new Error('no free port found')
}

/** Finds `count` distinct free ports. See {@link freePort}. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>()
  while (ports.size < count) ports.add(await freePort())
  return [...ports]
}

/**
 * A port looks free until its server starts, so bind the same UDP port to reserve it against
 * concurrent tests. Returns false if it is already reserved.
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
