import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../../src/embed/testing/free-ports.js'
import type { Container } from './containers.js'

const containerPorts = [2379, 2380, 2381]

/** Returns a function that gives each `host:port` of the containers a free port, and throws for others. */
export async function loopbackPorts(
  containers: readonly Container[],
): Promise<(address: string) => number> {
  const addresses = containers.flatMap(({ host }) =>
    containerPorts.map((port) => `${host}:${port}`),
  )
  const free = await freePorts(addresses.length)
  return (address) => {
    if (!addresses.includes(address)) throw new Error(`no container has the address ${address}`)
    return free[addresses.indexOf(address)]
  }
}

/**
 * Moves containers to this machine: each host and port becomes a free loopback port, and each
 * volume an empty folder. Nothing else changes.
 * @throws Error for an address that belongs to no container
 */
export async function onLoopback(
  containers: readonly Container[],
  folder: string,
): Promise<Container[]> {
  const portOf = await loopbackPorts(containers)
  return containers.map(({ host, args, env, mountPath, clientPort, probes, healthCheck }) => {
    const volume = join(folder, host)
    mkdirSync(volume)
    const move = (text: string) =>
      text
        .replace(/\/\/([^:/]+):(\d+)/g, (_, name, port) => {
          const isOwn = name === '0.0.0.0' || name === '127.0.0.1'
          return `//127.0.0.1:${portOf(`${isOwn ? host : name}:${port}`)}`
        })
        .replace(/(?<=^|=)\/.*/, (path) => {
          if (!`${path}/`.startsWith(`${mountPath}/`)) throw new Error(`${path} is on no volume`)
          return join(volume, path.slice(mountPath.length))
        })
    return {
      host,
      args: args.map(move),
      env: Object.fromEntries(Object.entries(env).map(([name, value]) => [name, move(value)])),
      mountPath: volume,
      clientPort: portOf(`${host}:${clientPort}`),
      probes: probes.map(move),
      healthCheck,
    }
  })
}
