import { expect, test } from 'vitest'
import { TestClock } from '../../src/index.js'
import { AlarmAction, AlarmRequest, AlarmType } from '../../src/wire/index.js'
import { boundStore } from '../support/bound-store.js'
import { createMetastore } from '../support/embedded-server.js'
import { engineNames } from '../support/member-process.js'
import { bytes, rejection } from '../support/requests.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { readExpected, unpackFixture } from './fixture.js'

test.each(engineNames)(
  'leases written by da2ccf3 expire alongside new ones (%s)',
  async (engine) => {
    await using folder = await temporaryFolder('upgrade')
    unpackFixture('da2ccf3', engine, folder.path)
    const { revision, contents } = readExpected('da2ccf3', engine)
    const { compactRevision } = contents.history
    const clock = new TestClock()
    const open = () => createMetastore({ engine, dataDirectory: folder.path, clock })
    const leased = async ({ client }) => (await client.list('leased/')).map(({ value }) => value)
    {
      await using server = await open()
      const valueAt = async (at: number) =>
        (await server.store.range({ key: bytes('a'), revision: at })).kvs[0].value.toString()
      expect([await valueAt(compactRevision), await valueAt(revision)]).toEqual(['first', 'second'])
      expect(await rejection(valueAt(compactRevision - 1))).toBe('compacted')
      expect(await leased(server)).toEqual(['one', 'two'])

      const memberId = BigInt(contents.cluster.memberId)
      await boundStore(server.replicatedStore).alarm(
        AlarmRequest.create({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE }),
      )

      // After the first expiry, new lease rows carry the index of their grant.
      await clock.advance('70s')
      await server.client.put('leased/3', 'three', { ttlSeconds: 3600 })
      expect(await leased(server)).toEqual(['two', 'three'])
    }
    await using server = await open()
    expect(await leased(server)).toEqual(['two', 'three'])
    await clock.advance('610s')
    expect(await leased(server)).toEqual(['three'])
    await clock.advance('3600s')
    expect(await leased(server)).toEqual([])
  },
)
