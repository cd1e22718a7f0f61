import { afterAll, describe, test } from 'vitest'
import { Lockstep } from './lockstep.js'
import { type ComparedServers, startServers } from './servers.js'
import { readSettings } from './settings.js'

const { seeds, operations, engines } = readSettings(process.env)
const timeoutMs = 30_000 + operations * 200

describe(`${operations} random operations behave on ${engines.join(' and ')} as on etcd`, () => {
  let next: Promise<ComparedServers> | undefined

  afterAll(async () => (await next)?.close())

  test.each(seeds)('seed %i', { timeout: timeoutMs }, async (seed) => {
    const servers = await (next ?? startServers(engines))
    next = seed === seeds.at(-1) ? undefined : startServers(engines)
    try {
      await new Lockstep({ ...servers, seed }).run(operations)
    } finally {
      await servers.close()
    }
  })
})
