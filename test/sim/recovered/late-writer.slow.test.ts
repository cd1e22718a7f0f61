import { expect, test } from 'vitest'
import { put, read } from '../scenarios/requests.js'
import { startDateMs } from '../world/environment.js'
import { backupFlags, Site, settleMs } from './site.js'

test.for(['an automatic restore', 'a recovery'])(
  'going back to a time after %s never reads the earlier cluster, although the backup was down then',
  async (how) => {
    const site = await Site.start(backupFlags, ['a'])
    const { cluster } = site
    const write = async (value: string) => {
      await put(cluster, 'a', 'key', value)
      await cluster.advance(2000)
      const timeMs = startDateMs + Math.floor(cluster.clock.nowMs())
      await cluster.advance(2000)
      return { to: { kind: 'time', timeMs } } as const
    }
    await cluster.stop('a')
    cluster.wipeDisk('a')
    if (how === 'a recovery') await site.seed('a', 'backup')
    cluster.bucket.isUnreachable = () => cluster.machine('a').member !== undefined
    await site.serve('a')
    const unarchived = await write('overwritten')
    const archived = await write('good')
    cluster.bucket.isUnreachable = () => false
    await cluster.advance(10 * settleMs)
    await write('bad')
    await cluster.stop('a')

    await expect(site.recover('a', unarchived)).rejects.toThrow('first point that can be restored')
    await site.recover('a', archived)
    await site.serve('a')
    expect(await read(cluster, 'a', 'key')).toBe('good')
  },
)
