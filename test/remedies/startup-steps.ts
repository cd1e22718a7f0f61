// The steps of a remedy, on a simulated cluster.

import { expect } from 'vitest'
import { expectEqualData, memberNames, put, read } from '../sim/scenarios/requests.js'
import { peerUrlOf, type SimulatedCluster } from '../sim/simulated-cluster.js'

/** Starts a member, and returns the error with which it exits. */
export async function errorOf(cluster: SimulatedCluster, name: string, flags: string[] = []) {
  cluster.launch(name, flags)
  return (await cluster.exited(name)).message
}

/** Waits for a member's next hint. */
export async function hintOf(cluster: SimulatedCluster, name: string): Promise<string> {
  const seen = cluster.logs(name).length
  const next = () =>
    cluster.logs(name).find(({ fields }, at) => at >= seen && fields.decision && fields.hint)
  await cluster.until(() => next() !== undefined)
  return String(next().fields.hint)
}

export function erase(cluster: SimulatedCluster, name: string, path: string): void {
  const { disk } = cluster.machine(name)
  expect(disk.has(path), path).toBe(true)
  disk.erase(path)
}

/** Adds empty members one at a time. */
export async function addAsNew(cluster: SimulatedCluster, asked: string, ...names: string[]) {
  for (const name of names) {
    await cluster.advance(6000)
    await cluster.complete(cluster.store(asked).cluster.addMember({ peerUrls: [peerUrlOf(name)] }))
    cluster.launch(name, ['--initial-cluster-state=existing'])
    await cluster.converged()
  }
}

/** The running members are one cluster, which has `value` under `key` and accepts writes. */
export async function expectOneCluster(
  cluster: SimulatedCluster,
  value: string | undefined,
  members = ['a', 'b', 'c'],
): Promise<void> {
  await cluster.converged()
  await cluster.advance(3000)
  const { running } = cluster
  await put(cluster, running[0], 'later', 'written')
  for (const name of running) {
    expect([await read(cluster, name, 'key'), await read(cluster, name, 'later')]).toEqual([
      value,
      'written',
    ])
    expect(await memberNames(cluster, name)).toEqual(members)
  }
  await expectEqualData(cluster)
}
