import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { toHexId } from '../../../src/base/ids.js'
import { IdentityGate } from '../../../src/member/admission/identity-gate.js'
import { RaftChecker } from '../check/raft-checker.js'
import { initialIdOf } from '../run/member.js'
import { clusterToken } from '../run/scenario.js'
import { dataDirectory, SimulatedCluster } from '../simulated-cluster.js'
import { durationMs, engineFlags, leaderFirst, put, read } from './requests.js'

const impatient = ['--wait-cluster-ready-timeout=500ms']

describe.each(engineFlags)('a member with %s that has lost its data', (engine) => {
  test('fails to start on every attempt, while the others keep serving', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine] })
    const names = await leaderFirst(cluster)
    const [lost, one] = names
    const [lostId, ...otherIds] = names.map((name) => toHexId(cluster.idOf(name)))
    await put(cluster, lost, 'key', 'value')
    cluster.wipeDisk(lost)
    const rejection = new RegExp(
      `${dataDirectory}: member ${lostId} has already been bootstrapped, according to member (${otherIds.join('|')});`,
    )
    for (const expected of [rejection, /already been bootstrapped .* reported earlier/]) {
      const start = () => expect(cluster.start(lost)).rejects.toThrow(expected)
      expect(await durationMs(cluster, start)).toBeLessThan(5000)
      const { disk } = cluster.machine(lost)
      disk.handTo(cluster.clock)
      expect(await cluster.complete(disk.list(dataDirectory))).toEqual([`data-lost-${lostId}`])
    }
    await cluster.converged()
    expect(await read(cluster, one, 'key')).toBe('value')
  })

  test('is still known to a restarted peer that has no quorum', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine, ...impatient] })
    await cluster.advance(1000)
    const informedId = toHexId(cluster.idOf('b'))
    cluster.wipeDisk('a')
    cluster.kill('b')
    cluster.kill('c')
    await cluster.start('b')
    await expect(cluster.start('a')).rejects.toThrow(`according to member ${informedId};`)
  })

  test('stops later if it started while no peer was reachable', async () => {
    const cluster = await SimulatedCluster.start({ flags: [engine] })
    const [leader, lost] = await leaderFirst(cluster)
    await put(cluster, leader, 'key', 'value')
    await cluster.converged()
    cluster.wipeDisk(lost)
    cluster.partition(lost)
    await cluster.start(lost, impatient)
    cluster.heal()
    expect((await cluster.exited(lost))?.message).toContain('has already been bootstrapped')
  })
})

describe('the Raft checker, when a member starts without its data and reaches no peer', () => {
  async function startWiped() {
    const checker = new RaftChecker(['a', 'b', 'c'].map(initialIdOf))
    const violations: string[] = []
    const report = (error: unknown) => void violations.push(String(error))
    onTestFinished(checker.watchAll(report))
    const cluster = await SimulatedCluster.start({
      flags: [`--initial-cluster-token=${clusterToken}`],
    })
    cluster.network.onSent = (message) => {
      try {
        checker.sent(message)
      } catch (error) {
        report(error)
      }
    }
    const [lost, other] = await leaderFirst(cluster)
    await put(cluster, lost, 'key', 'value')
    const lostId = cluster.idOf(lost)
    cluster.wipeDisk(lost)
    checker.ended(lostId)
    checker.lostDisk(lostId)
    cluster.partition(lost)
    await cluster.start(lost, impatient)
    expect(cluster.idOf(lost)).toBe(lostId)
    return { cluster, lost, other, violations }
  }

  test('accepts that it runs under its old ID until a peer rejects it', async () => {
    const { cluster, lost, other, violations } = await startWiped()
    await cluster.advance(2500)
    cluster.heal()
    expect(await cluster.exited(lost)).toMatchObject({ code: 'data-lost' })
    await cluster.converged()
    expect(await read(cluster, other, 'key')).toBe('value')
    expect(violations).toEqual([])
  })

  test('reports it if it takes part', async () => {
    const { cluster, violations } = await startWiped()
    onTestFinished(() => void vi.restoreAllMocks())
    vi.spyOn(IdentityGate.prototype, 'respond').mockRejectedValue(new Error('no introductions'))
    for (const gate of ['accepts', 'mayCarry'] as const) {
      vi.spyOn(IdentityGate.prototype, gate).mockReturnValue(true)
    }
    cluster.heal()
    await cluster.until(() =>
      violations.some((each) => each.includes('accepted a term or entries')),
    )
    await cluster.advance(500)
    expect(violations).toContainEqual(expect.stringMatching(/sent a .* after losing its disk/))
  })
})
