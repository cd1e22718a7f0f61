// The operator names the backup as the source, and the disks have other records at its offsets.

import { expect, test } from 'vitest'
import { appendedSince, startedUnchecked } from './old-disk-site.js'

test.for([
  { names: 'a', replicas: 1, records: ['x', 'y'] },
  { names: 'abc', replicas: 1, records: ['x', 'y', 'z'] },
  { names: 'abc', replicas: 3, records: ['x', 'y'] },
])(
  'the named backup replaces $records on $names, with $replicas replicas',
  async ({ names, replicas, records }) => {
    const { site, cluster } = await startedUnchecked(names, replicas, records)
    site.killAll()
    cluster.bucket.isUnreachable = () => false
    const { givesUp } = await site.recover('a', { from: 'backup' })
    await site.serve('a')
    await site.join(...names.slice(1))
    await cluster.converged()
    await site.expectRecords('first', 'second', 'third')
    expect(givesUp).toContainEqual(expect.stringMatching(/orders.* offsets at which the backup/))
  },
)

test('a disk that continues the named backup keeps its later records', async () => {
  const { site, cluster } = await appendedSince('abc', 1)
  cluster.bucket.isUnreachable = () => true
  await site.append('unarchived')
  site.killAll()
  await cluster.advance(1000)
  cluster.bucket.isUnreachable = () => false
  await site.recover('a', { from: 'backup' })
  await site.serve('a')
  await site.join('b', 'c')
  await cluster.converged()
  await site.expectRecords('first', 'second', 'third', 'unarchived')
})
