// Follows the printed procedures that name `recover`, on a simulated cluster.

import { expect } from 'vitest'
import { recover } from '../../src/extras/recovery/recover/recover.js'
import type { SimulatedCluster } from '../sim/simulated-cluster.js'
import { configurationOf } from '../sim/world/machine.js'
import type { Remedy } from './printed.js'
import { stopAll } from './simulated-operator.js'

const anyFile = '--config-file FILE'

/** Runs a printed command. A simulated member has flags in place of a file. */
export async function runRecover(cluster: SimulatedCluster, name: string, command: string) {
  const [, settings, from, timeline] =
    /^recover (.*?)(?: --from (\S+))?(?: --timeline (\S+))?$/.exec(command)
  const flags = settings === anyFile ? cluster.flagsOf(name) : settings.split(' ')
  const request = { from: from?.startsWith('/') ? { file: from } : from, timeline }
  const { plan } = await cluster.complete(
    cluster
      .machine(name)
      .runCommand((environment) => recover(configurationOf(flags), environment, request)),
  )
  return plan
}

export async function recoverAndStart(cluster: SimulatedCluster, name: string, command: string) {
  const plan = await runRecover(cluster, name, command)
  expect(['seed', 'join'], `${name}: ${plan.reason}`).toContain(plan.action)
  await cluster.start(name)
  await cluster.advance(3000)
}

/** For a machine that the cluster of `via` does not wait for, `recover` first asks for `member add`. */
export async function addAndRecover(
  cluster: SimulatedCluster,
  via: string,
  name: string,
  command: string,
) {
  const { next } = await runRecover(cluster, name, command)
  const [, url] = /metastore member add \S+ --peer-urls=(\S+)/.exec(next.join(' '))
  const membership = cluster.store(via).cluster
  await cluster.complete(membership.addMember({ peerUrls: [url], isLearner: true }))
  await recoverAndStart(cluster, name, command)
  await cluster.complete(membership.promoteMember({ id: cluster.idOf(name) }))
}

/** Stops, recovers and starts each member. One that did not print the command uses its own settings. */
export async function recoverInTurn(
  cluster: SimulatedCluster,
  names: Iterable<string>,
  remedy: Remedy,
) {
  const printed = remedy.command('recover')
  for (const name of names) {
    await cluster.stop(name)
    await recoverAndStart(
      cluster,
      name,
      printed.includes(`--name ${name} `) ? printed : `recover ${anyFile}`,
    )
  }
}

/** Stops all members, names the source on the first, and has the others join it. */
export async function recoverFrom(
  cluster: SimulatedCluster,
  [first, ...others]: Iterable<string>,
  remedy: Remedy,
  source = 'local',
) {
  const commandFor = (from: string) => {
    const command = remedy.commands.find((each) => each.includes(` --from ${from}`))
    expect(command, `--from ${from} among: ${remedy.commands}`).toBeDefined()
    return command.replace('metastore ', '')
  }
  await stopAll(cluster)
  await recoverAndStart(cluster, first, commandFor(source))
  for (const name of others) await recoverAndStart(cluster, name, commandFor('cluster'))
}
