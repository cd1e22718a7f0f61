import { expect, test } from 'vitest'
import { allocateMemberSpecs, clusterFlags } from '../support/cluster-processes.js'
import { startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'

test('the cluster-ready timeout survives garbage collection', async () => {
  await using folder = await temporaryFolder('quorum')
  const specs = await allocateMemberSpecs(folder.path)
  const [alone] = specs
  if (alone === undefined) throw new Error('no member')
  await using member = await startMember({
    engine: 'memory',
    name: alone.name,
    dataDirectory: alone.dataDirectory,
    flags: [...clusterFlags(alone, specs), '--wait-cluster-ready-timeout', '1s'],
    nodeFlags: ['--expose-gc', '--import', 'data:text/javascript,setInterval(gc, 300).unref()'],
  })
  expect(member.process.output).toContain('timed out waiting for the cluster')
})
