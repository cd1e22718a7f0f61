// What an operator sees of a simulated cluster, and the steps that several remedies share.

import { expect } from 'vitest'
import { expectEqualData, memberNames, read } from '../sim/scenarios/requests.js'
import { peerUrlOf, type SimulatedCluster } from '../sim/simulated-cluster.js'

export async function findingsOf(cluster: SimulatedCluster, name: string) {
  const { statuses } = cluster.machine(name).port.services
  return (await cluster.complete(statuses.survey())).problems.findings
}

/** The remedies of the problems that `status` shows, one per line. */
export async function remediesOf(cluster: SimulatedCluster, name: string): Promise<string> {
  return (await findingsOf(cluster, name)).map(({ remedy }) => remedy).join('\n')
}

export async function stopAll(cluster: SimulatedCluster): Promise<void> {
  for (const name of cluster.running) await cluster.stop(name)
}

/** Adds members without data through `via`, as `metastore member add` does, and promotes them. */
export async function addEmpty(cluster: SimulatedCluster, via: string, names: string) {
  for (const name of names) {
    cluster.wipeDisk(name)
    const membership = cluster.store(via).cluster
    await cluster.complete(membership.addMember({ peerUrls: [peerUrlOf(name)], isLearner: true }))
    await cluster.start(name, ['--initial-cluster-state=existing'])
    await cluster.converged([via, name])
    await cluster.complete(membership.promoteMember({ id: cluster.idOf(name) }))
  }
}

/** One cluster of all running members serves `value` under "key", and has no critical problem. */
export async function expectRecovered(cluster: SimulatedCluster, value: string): Promise<void> {
  await expectEqualData(cluster)
  for (const name of cluster.running) {
    expect(await memberNames(cluster, name)).toEqual(cluster.running)
    expect(await read(cluster, name, 'key')).toBe(value)
    const findings = await findingsOf(cluster, name)
    expect(findings.filter(({ severity }) => severity === 'critical')).toEqual([])
  }
}
