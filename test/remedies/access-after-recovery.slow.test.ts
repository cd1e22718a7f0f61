import { expect, test } from 'vitest'
import { decodeAncestry, encodeAncestry } from '../../src/archive/format/index.js'
import { asProgram } from '../../src/base/caller.js'
import { toHexId } from '../../src/base/ids.js'
import { extentAt } from '../../src/extras/recovery/ancestry/infer.js'
import { enableAuth } from '../../src/store/index.js'
import { peerUrlOf, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { recoverAndStart } from './recover-steps.js'
import { stopAll } from './simulated-operator.js'

const flags = [
  `--backup-directory=${bucketUrl}`,
  '--backup-continuous',
  '--restore-if-empty=false',
  '--backup-segment-interval=1s',
  '--audit-log=/audit.log',
]
const command = 'recover --config-file FILE'

const change = (cluster, name, request) =>
  cluster.complete(cluster.store(name).auth.change(request, asProgram))
const _enable = (cluster, name) => cluster.complete(enableAuth(cluster.store(name), { users: {} }))

async function recoverAfterTotalLoss(cluster) {
  await cluster.advance(3000)
  for (const name of cluster.running) {
    cluster.kill(name)
    cluster.wipeDisk(name)
  }
  await recoverAndStart(cluster, 'a', command)
}

test('the names of removed users outlast a restore, from a snapshot and from the log', async () => {
  const cluster = await SimulatedCluster.start({ flags, names: ['a'] })
  const names = ['ann', 'bob']
  // The second restore begins with a snapshot that has the first name.
  for (const name of names) {
    await cluster.advance(3000)
    await change(cluster, 'a', {
      userAdd: { name, hashedPassword: '', options: { noPassword: true } },
    })
    await change(cluster, 'a', { userDelete: { name } })
    await recoverAfterTotalLoss(cluster)
  }
  const { auth } = cluster.store('a')
  expect([...names, 'never'].filter((name) => auth.checkUserName(name).wasRemoved)).toEqual(names)
})

test('the audit log records the readmission of an awaited member, and a denied one', async () => {
  const cluster = await SimulatedCluster.start({ flags })
  await cluster.advance(3000)
  await stopAll(cluster)
  await recoverAndStart(cluster, 'a', `${command} --from local`)
  await recoverAndStart(cluster, 'b', `${command} --from cluster`)
  const request = { name: 'x', replaces: 'x', peerUrls: [peerUrlOf('x')], mayBeRemoved: true }
  const asked = cluster
    .machine('x')
    .runCommand(({ network }) => network.openDescriber(peerUrlOf('a')).describe(request))
  await expect(cluster.complete(asked)).rejects.toThrow('does not expect')
  await cluster.advance(3000)
  const { auditLines } = cluster.machine('a')
  expect(auditLines.filter(({ action }) => action === 'Cluster.MemberReadmit')).toMatchObject([
    { outcome: 'ok', peerUrls: [peerUrlOf('b')], targetMember: toHexId(cluster.idOf('b')) },
    { outcome: 'denied', peerUrls: request.peerUrls },
  ])
})

test('a stored fork with the mark turnedAuthOff still opens', () => {
  const parent = extentAt(1n, { index: 1, term: 1, revision: 1, timeMs: 0 })
  const fork = { id: 'a', dateMs: 1, revision: 2, parent, givenUp: [], replaces: [] }
  const stored = encodeAncestry([fork]).replace(/"replaces"/, '"turnedAuthOff":true,$&')
  expect(stored).toContain('turnedAuthOff')
  expect(decodeAncestry(stored)).toEqual([fork])
})
