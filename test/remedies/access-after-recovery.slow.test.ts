import { describe, expect, test } from 'vitest'
import { asProgram } from '../../src/base/caller.js'
import { toHexId } from '../../src/base/ids.js'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import { enableAuth } from '../../src/store/index.js'
import { put } from '../sim/scenarios/requests.js'
import { peerUrlOf, SimulatedCluster } from '../sim/simulated-cluster.js'
import { bucketUrl } from '../sim/world/bucket.js'
import { configurationOf } from '../sim/world/machine.js'
import { remedyIn } from './printed.js'
import { recoverAndStart } from './recover-steps.js'
import { remediesOf, stopAll } from './simulated-operator.js'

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
const enable = (cluster, name) => cluster.complete(enableAuth(cluster.store(name), { users: {} }))

/** The members that report the problem. */
async function reporting(cluster) {
  await cluster.converged()
  return cluster.running.filter((name) => {
    const { findings } = cluster.machine(name).port.services.statuses.own().problems
    return findings.some(({ id }) => id === 'recovery-disabled-auth')
  })
}

async function restartAll(cluster) {
  const names = cluster.running
  await stopAll(cluster)
  for (const name of names) cluster.launch(name)
  await cluster.converged()
}

async function recoverAfterTotalLoss(cluster) {
  await cluster.advance(3000)
  for (const name of cluster.running) {
    cluster.kill(name)
    cluster.wipeDisk(name)
  }
  await recoverAndStart(cluster, 'a', command)
}

/** Goes back to the revision before `later`. */
async function goneBack(later) {
  const cluster = await SimulatedCluster.start({ flags, names: ['a', 'b'] })
  await cluster.advance(3000)
  await put(cluster, 'a', 'key', 'old')
  await put(cluster, 'a', 'key', 'new')
  await later(cluster, 'a')
  await cluster.advance(3000)
  await stopAll(cluster)
  const configuration = configurationOf(cluster.flagsOf('a'))
  await cluster.complete(
    cluster.machine('a').runCommand((environment) =>
      recover(configuration, environment, {
        to: { kind: 'revision', revision: 2 },
        keepsAccess: false,
      }),
    ),
  )
  await cluster.start('a')
  await cluster.advance(3000)
  await recoverAndStart(cluster, 'b', `${command} --from cluster`)
  return cluster
}

describe('recovery-disabled-auth', () => {
  test('outlasts restarts and recoveries, until authentication is enabled', async () => {
    const cluster = await goneBack(enable)
    await restartAll(cluster)
    await change(cluster, 'b', { roleAdd: { name: 'other' } })
    expect(await reporting(cluster)).toEqual(['a', 'b'])
    await recoverAfterTotalLoss(cluster)
    expect(await reporting(cluster)).toEqual(['a'])
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'enable-auth-again')
    expect(remedy.command('auth')).toBe('auth enable')
    await enable(cluster, 'a')
    expect(await reporting(cluster)).toEqual([])
    await cluster.advance(3000)
    expect(cluster.store('a').recorded.ancestry).not.toContain('turnedAuthOff')
  })

  test('ends for good once the operator confirms it, even through a follower', async () => {
    const cluster = await goneBack(enable)
    const remedy = remedyIn(await remediesOf(cluster, 'a'), 'confirm-auth-off')
    expect(remedy.commands).toEqual(['etcdctl auth disable'])
    await change(cluster, (await cluster.converged()) === 'a' ? 'b' : 'a', { disable: {} })
    expect(await reporting(cluster)).toEqual([])
    await restartAll(cluster)
    expect(await reporting(cluster)).toEqual([])
    await recoverAfterTotalLoss(cluster)
    expect(await reporting(cluster)).toEqual([])
  })

  test('is not reported if authentication was off anyway', async () => {
    expect(await reporting(await goneBack(async () => {}))).toEqual([])
  })
})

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
