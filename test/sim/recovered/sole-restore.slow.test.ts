import { expect, test } from 'vitest'
import { peerUrlOf } from '../simulated-cluster.js'
import { backupFlags, Site } from './site.js'

test('a removed machine stays out of a cluster that was restored as a single member', async () => {
  const site = await Site.start(backupFlags, ['a', 'd'])
  const { cluster } = site
  const askAsRemoved = (via: string, replaces: string, name = 'x') => {
    const request = { name, replaces, peerUrls: [peerUrlOf(name)], mayBeRemoved: true }
    const asked = cluster
      .machine('d')
      .runCommand(({ network }) => network.openDescriber(peerUrlOf(via)).describe(request))
    return cluster.complete(asked)
  }
  await cluster.complete(cluster.store('a').cluster.removeMember({ id: cluster.idOf('d') }))
  await cluster.exited('d')
  await cluster.advance(5000)
  site.killAll()
  site.names = ['a']
  cluster.wipeDisk('a')
  await site.serve('a')
  await expect(askAsRemoved('a', 'd', 'd')).rejects.toThrow('member d was removed')
  await expect(askAsRemoved('a', 'x')).rejects.toThrow('does not expect')
  site.names = ['a', 'b']
  await cluster.complete(cluster.store('a').cluster.addMember({ peerUrls: [peerUrlOf('b')] }))
  await site.join('b')
  await site.expectVoters()
  // A backup may lack a removal. A member that was added later knows of the restore too.
  for (const via of 'ab') await expect(askAsRemoved(via, 'b')).rejects.toThrow('from a removed one')
})
