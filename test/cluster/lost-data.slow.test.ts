import { access, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { ClusterService } from '../../src/api/grpc/generated/services.js'
import { initialMemberId, toHexId } from '../../src/base/ids.js'
import { ClusterProcesses, clusterFlags, type MemberSpec } from '../support/cluster-processes.js'
import { engineNames } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { ClusterClients } from './cluster-clients.js'

const impatient = ['--wait-cluster-ready-timeout', '500ms']

async function loseData(cluster: ClusterProcesses, spec: MemberSpec): Promise<void> {
  await cluster.kill(spec)
  await rm(spec.dataDirectory, { recursive: true })
}

/** Returns the member's startup error. Fails if it starts. */
async function rejectionOf(cluster: ClusterProcesses, spec: MemberSpec): Promise<string> {
  const outcome = await cluster.start(spec).catch((error: unknown) => error)
  const output = outcome instanceof Error ? outcome.message : 'it started'
  return output.split('\n').find((line) => line.startsWith('metastore: ')) ?? output
}

function idOf({ peerUrl }: MemberSpec): string {
  return toHexId(initialMemberId([peerUrl], 'etcd-cluster'))
}

describe.each(engineNames)('a member with engine %s that has lost its data', (engine) => {
  test('fails to start on every attempt, while the others keep serving', {
    timeout: 60_000,
  }, async () => {
    await using folder = await temporaryFolder('lost-data')
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path })
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.agreedLeader(cluster.specs)
    expect(await clients.put(leader, 'key', 'value')).toHaveProperty('response')
    const others = cluster.specs.filter((spec) => spec !== leader)
    const [one] = others
    if (one === undefined) throw new Error('no follower')

    await loseData(cluster, leader)
    for (let round = 0; round < 2; round++) {
      const startedMs = performance.now()
      const rejection = await rejectionOf(cluster, leader)
      expect(performance.now() - startedMs).toBeLessThan(5000)
      expect(rejection).toContain(
        `${leader.dataDirectory}: member ${idOf(leader)} has already been bootstrapped, according to member `,
      )
      expect(others.some((spec) => rejection.includes(`according to member ${idOf(spec)};`))).toBe(
        true,
      )
      await expect(access(leader.dataDirectory)).rejects.toMatchObject({ code: 'ENOENT' })
    }
    await clients.agreedLeader(others)
    expect(await clients.read(one, 'key')).toBe('value')
  })

  test('is still known to a restarted peer that has no quorum', {
    timeout: 60_000,
  }, async () => {
    await using folder = await temporaryFolder('lost-data')
    await using cluster = await ClusterProcesses.start({
      ...{ engine, folder: folder.path, flags: impatient },
    })
    using clients = new ClusterClients(cluster.specs)
    const [lost, informed, absent] = cluster.specs
    if (lost === undefined || informed === undefined || absent === undefined) throw new Error()
    await waitFor('the informed member has the client URLs of all members', async () => {
      const { members } = await clients.of(informed).call(ClusterService.memberList, {
        linearizable: false,
      })
      return members.every(({ clientUrls }) => clientUrls.length > 0)
    })
    await loseData(cluster, lost)
    await cluster.kill(absent)
    await cluster.kill(informed)

    await cluster.start(informed)
    expect(await rejectionOf(cluster, lost)).toContain(`according to member ${idOf(informed)};`)
  })

  test('stops later if it started while no peer was reachable', {
    timeout: 60_000,
  }, async () => {
    await using folder = await temporaryFolder('lost-data')
    await using cluster = await ClusterProcesses.start({ engine, folder: folder.path })
    using clients = new ClusterClients(cluster.specs)
    const leader = await clients.agreedLeader(cluster.specs)
    expect(await clients.put(leader, 'key', 'value')).toHaveProperty('response')
    const [lost, other] = cluster.specs.filter((spec) => spec !== leader) as [
      MemberSpec,
      MemberSpec,
    ]
    await cluster.kill(lost)
    // Simulates data from before the member participated.
    await writeFile(join(lost.dataDirectory, 'discarded'), '')
    const pids = [leader, other].map((spec) => cluster.member(spec).process.pid)
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    const starting = cluster.start(lost, {
      flags: [...clusterFlags(lost, cluster.specs), ...impatient],
    })
    const member = await starting.finally(() => {
      for (const pid of pids) process.kill(pid, 'SIGCONT')
    })
    const { code } = await member.process.ended
    expect(code).toBe(1)
    expect(member.process.output).toContain('has lost log entries')
  })
})
