import { setTimeout as pause } from 'node:timers/promises'
import { waitFor } from '../../support/wait-for.js'
import { cpuTimeMs, withCpuTime } from '../cpu-time.js'
import type { Group } from '../group.js'
import { h2load } from '../load/h2load.js'
import type { Shape } from '../load/job.js'
import { bulkFillOf, closedLoopOf, fillOf } from '../load/jobs.js'
import { putMessage, rangeMessage } from '../load/messages.js'
import { type Measurement, medianOf, type RunTime, type Step } from '../measurement.js'
import { aged } from './aged-servers.js'
import { portOf, ThreeMembers } from './three-members.js'

type ClusterStep = Step<ThreeMembers>

export interface ClusterSizes {
  /** The number of keys in the store for the second catch-up benchmark; 0 skips it. */
  readonly keys: number
  /** The number of puts that a member misses in the catch-up benchmark. */
  readonly missedPuts: number
  readonly leaderKills: number
  /** The number of puts that age the members before their rates are measured. */
  readonly agingWrites: number
}

type Place = 'the leader' | 'a follower'

const shapes = [
  { connections: 1, streams: 1, label: '1 connection' },
  { connections: 100, streams: 1, label: '100 connections' },
  { connections: 10, streams: 100, label: '10 connections x 100 streams' },
] as const
const hundred = shapes[1]
const put = { name: 'put, one key', path: '/etcdserverpb.KV/Put', message: putMessage(0) }
const range = {
  name: 'range, linearizable',
  path: '/etcdserverpb.KV/Range',
  message: rangeMessage(false),
}
const catchUpTimeoutMs = 600_000
const firstWriteTimeoutMs = 60_000
const betweenTriesMs = 5

/** All benchmarks that run against three members. */
export function clusterGroups({
  keys,
  missedPuts,
  leaderKills,
  agingWrites,
}: ClusterSizes): readonly Group<ThreeMembers>[] {
  const rates = [
    ...shapes.map((shape) => sameCallStep(put, 'the leader', shape)),
    ...shapes.map(distinctPutStep),
    cpuTimeStep,
    sameCallStep(put, 'a follower', hundred),
    sameCallStep(range, 'the leader', hundred),
    sameCallStep(range, 'a follower', hundred),
  ]
  const recoveries = [
    startStep,
    catchUpStep(missedPuts, 0),
    ...(keys === 0 ? [] : [catchUpStep(missedPuts, keys)]),
    leaderKillStep(leaderKills),
  ]
  const leaderPort = async (members: ThreeMembers) => portOf(await members.leader())
  return [
    { lifetime: 'group', open: aged(ThreeMembers.start, agingWrites, leaderPort), steps: rates },
    { lifetime: 'measurement', open: ThreeMembers.start, steps: recoveries },
  ]
}

const startStep: ClusterStep = {
  rows: [{ name: 'start together until all are ready', unit: 'ms' }],
  measure: async ({ startedMs, pids }) => [{ figure: startedMs, cpuMs: cpuTimeMs(...pids) }],
}

function sameCallStep(
  { name, path, message }: typeof put,
  place: Place,
  { label, connections, streams }: (typeof shapes)[number],
): ClusterStep {
  return {
    rows: [{ name: `${name}, at ${place}, ${label}`, unit: 'requests/s' }],
    measure: async (members, time) => [
      await driven(members, place, (port) =>
        h2load({ port, pids: members.pids, path, message, connections, streams, ...time }),
      ),
    ],
  }
}

function distinctPutStep({ label, ...shape }: Shape & { readonly label: string }): ClusterStep {
  const calls = { kind: 'ascending puts', first: 0 } as const
  return {
    rows: [{ name: `put, distinct keys, at the leader, ${label}`, unit: 'requests/s' }],
    measure: async (members, time) => [
      await driven(members, 'the leader', (port) =>
        members.generator.rate(
          { port, pids: members.pids },
          closedLoopOf(calls, shape, time),
          time,
        ),
      ),
    ],
  }
}

const cpuTimeStep: ClusterStep = {
  rows: ['the leader', 'a follower'].map((place) => ({
    name: `CPU time per put on ${place}, distinct keys, ${hundred.label}`,
    unit: 'µs',
  })),
  async measure(members, time) {
    const leader = await members.leader()
    const pids = [leader, await members.follower()].map((spec) => members.pidOf(spec))
    const putFor = async (runTime: RunTime) => {
      const job = closedLoopOf({ kind: 'ascending puts', first: 0 }, hundred, runTime)
      const { unsteady = false } = await members.generator.rate(
        { port: portOf(leader), pids },
        job,
        runTime,
      )
      const { raftIndex } = await members.status(leader)
      return { unsteady, puts: raftIndex, usedMs: pids.map((pid) => cpuTimeMs(pid)) }
    }
    // The first run warms up the members.
    const before = await putFor(time)
    const after = await putFor({ ...time, maxWarmUpSeconds: 0 })
    return after.usedMs.map((usedMs, at) => ({
      figure: ((usedMs - (before.usedMs[at] as number)) * 1000) / (after.puts - before.puts),
      unsteady: before.unsteady,
    }))
  },
}

/**
 * Measures at the leader or at a follower.
 * @throws Error if the leader changed during the measurement
 */
async function driven(
  members: ThreeMembers,
  place: Place,
  measure: (port: number) => Promise<Measurement>,
): Promise<Measurement> {
  const leader = await members.leader()
  const spec = place === 'the leader' ? leader : await members.follower()
  const measured = await measure(portOf(spec))
  if ((await members.leader()) !== leader) throw new Error('the leader changed under load')
  return measured
}

/** Measures the time from restarting a lagging member until it has caught up. */
function catchUpStep(missed: number, keys: number): ClusterStep {
  const store = keys === 0 ? '' : `, in a store of ${keys.toLocaleString('en-US')} keys`
  return {
    rows: [
      {
        name: `catch-up of a member that missed ${missed.toLocaleString('en-US')} puts${store}`,
        unit: 's',
      },
    ],
    async measure(members) {
      if (keys > 0)
        await members.generator.measure(portOf(await members.leader()), bulkFillOf(0, keys))
      const follower = await members.follower()
      const hasApplied = (index: number) => async () =>
        (await members.status(follower)).raftAppliedIndex >= index
      const { raftAppliedIndex: filled } = await members.status(await members.leader())
      await waitFor('the member has all keys', hasApplied(filled), catchUpTimeoutMs)
      await members.kill(follower)
      const leader = await members.leader()
      const before = await members.status(leader)
      await members.generator.measure(
        portOf(leader),
        fillOf({ kind: 'ascending puts', first: keys }, missed),
      )
      const { raftAppliedIndex: reached } = await members.status(leader)
      if (reached - before.raftAppliedIndex < missed) throw new Error('too few entries were missed')
      const beforeMs = cpuTimeMs(...members.pids)
      const from = performance.now()
      await members.start(follower)
      await waitFor('the member has caught up', hasApplied(reached), catchUpTimeoutMs)
      return [
        { figure: (performance.now() - from) / 1000, cpuMs: cpuTimeMs(...members.pids) - beforeMs },
      ]
    },
  }
}

function leaderKillStep(kills: number): ClusterStep {
  return {
    rows: [{ name: `leader killed, time to first write, median of ${kills}`, unit: 'ms' }],
    async measure(members) {
      const outages: Measurement[] = []
      for (let kill = 1; kill <= kills; kill++) {
        const leader = await members.leader()
        const from = performance.now()
        await members.kill(leader)
        const outage = async () => ({ figure: (await firstWriteAt(members)) - from })
        outages.push(await withCpuTime(members.pids, outage))
        await members.start(leader)
      }
      return [medianOf(outages)]
    },
  }
}

/** Keeps writing to every member, and returns the time of the first acknowledgement. */
async function firstWriteAt(members: ThreeMembers): Promise<number> {
  const giveUpAt = performance.now() + firstWriteTimeoutMs
  let writtenAt: number | undefined
  while (writtenAt === undefined) {
    if (performance.now() > giveUpAt) throw new Error('no write after the leader was killed')
    for (const spec of members.running) {
      // Not awaited: a request forwarded to the dead leader is lost.
      void members.put(spec).then((written) => {
        if (written) writtenAt ??= performance.now()
      })
    }
    await pause(betweenTriesMs)
  }
  return writtenAt
}
