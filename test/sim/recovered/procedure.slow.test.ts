// Follows the numbered procedure of docs/operations/recover.md.

import { expect, test } from 'vitest'
import { put, read } from '../scenarios/requests.js'
import { backupFlags, Site, settleMs } from './site.js'

test.each([
  ['a continuous backup that lags', backupFlags],
  ['no backup', []],
])('the procedure keeps a write that only the second survivor has, with %s', async (_, flags) => {
  const site = await Site.start(flags, ['a', 'b', 'c', 'd', 'e'])
  const { cluster } = site
  await cluster.advance(settleMs)
  await cluster.stop('a')
  await cluster.converged()
  cluster.bucket.isUnreachable = () => true
  await put(cluster, 'b', 'key', 'new')
  await cluster.converged()
  site.killAll()
  for (const name of 'cde') cluster.wipeDisk(name)
  await cluster.advance(1000)
  cluster.bucket.isUnreachable = () => false

  const stepThree = async (name: string) => {
    if (cluster.running.includes(name)) await cluster.stop(name)
    const { action } = await site.recover(name)
    site.launch(name)
    await cluster.advance(settleMs)
    return action
  }
  site.launch('a', 'b')
  await cluster.advance(settleMs)
  expect(await stepThree('a')).toBe('begin-elsewhere')
  expect(await stepThree('b')).toBe('seed')
  for (const name of 'acde') expect(await stepThree(name)).toBe('join')
  await site.expectVoters()
  expect(await read(cluster, 'a', 'key')).toBe('new')
  expect(await site.problems()).toEqual([])
})
