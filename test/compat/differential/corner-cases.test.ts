import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { WatchCreateRequest } from '../../../src/wire/index.js'
import { comparable } from './comparable.js'
import { cornerCases } from './corner-cases.js'
import { negativeStart } from './known-differences.js'
import { Lockstep } from './lockstep.js'
import { type ComparedServers, startServers } from './servers.js'
import { readSettings } from './settings.js'

const { engines } = readSettings(process.env)
const sparePrivateStream = 9

describe(`corner cases behave on ${engines.join(' and ')} as on etcd`, () => {
  let servers: ComparedServers
  let lockstep: Lockstep

  beforeAll(async () => {
    servers = await startServers(engines)
    lockstep = new Lockstep({ ...servers, seed: undefined })
  })

  afterAll(() => servers?.close())

  test.each(cornerCases)('$name', async ({ operations }) => {
    for (const operation of operations) await lockstep.perform(operation)
  })

  test.each([-1, -5])(
    'a watch from revision %i is rejected, as in etcd 3.7',
    async (startRevision) => {
      const key = Buffer.from('k')
      for (const side of servers.sameVersion ? [] : servers.subjects) {
        const stream = side.stream(sparePrivateStream)
        stream.create(WatchCreateRequest.create({ key, startRevision }))
        expect(comparable(await stream.takeControl()), side.name).toMatchObject(
          negativeStart.answer,
        )
      }
    },
  )
})
