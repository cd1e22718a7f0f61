import { expect } from 'vitest'
import type { SimulatedCluster } from '../simulated-cluster.js'

export const engineFlags = ['--engine=memory', '--engine=level'] as const

export async function put(cluster: SimulatedCluster, name: string, key: string, value: string) {
  const request = { key: Buffer.from(key), value: Buffer.from(value) }
  await cluster.complete(cluster.store(name).put(request))
}

export async function read(
  cluster: SimulatedCluster,
  name: string,
  key: string,
  { serializable = false } = {},
): Promise<string | undefined> {
  const request = { key: Buffer.from(key), serializable }
  return (await cluster.complete(cluster.store(name).range(request))).kvs[0]?.value.toString()
}

/** Waits for convergence, and returns the leader followed by the other running members. */
export async function leaderFirst(cluster: SimulatedCluster): Promise<[string, string, string]> {
  const leader = await cluster.converged()
  return [leader, ...cluster.running.filter((name) => name !== leader)] as [string, string, string]
}

export async function memberNames(cluster: SimulatedCluster, asked: string): Promise<string[]> {
  const members = await cluster.complete(cluster.store(asked).members({ linearizable: true }))
  return members.map(({ name }) => name).sort()
}

/** Waits for convergence, and compares the hashes of the running members. */
export async function expectEqualData(cluster: SimulatedCluster): Promise<void> {
  await cluster.converged()
  const hashes = await cluster.complete(
    Promise.all(cluster.running.map((name) => cluster.store(name).hashKv({}))),
  )
  const views = hashes.map(({ hash, header }) => `${hash} at ${header?.revision}`)
  expect(views).toEqual(views.map(() => views[0]))
}

/** Returns the simulated milliseconds that `work` takes. */
export async function durationMs(
  { clock }: SimulatedCluster,
  work: () => Promise<unknown>,
): Promise<number> {
  const startMs = clock.nowMs()
  await work()
  return clock.nowMs() - startMs
}

/** Waits until `name` is a full voter, as `/readyz` does, and the cluster has removed its former ID. */
export async function replaced(cluster: SimulatedCluster, name: string, formerId: bigint) {
  const machine = cluster.machine(name)
  await cluster.until(
    () =>
      machine.member !== undefined &&
      cluster.idOf(name) !== formerId &&
      cluster.store(name).status.wasRemoved(formerId) &&
      !cluster.store(name).health.isJoining(),
  )
  await cluster.converged()
  expect(cluster.store(name).getRaftStatus().state).not.toBe('learner')
}
