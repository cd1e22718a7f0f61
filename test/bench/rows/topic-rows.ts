import { setTimeout as pause } from 'node:timers/promises'
import { connect } from '../../../src/client.js'
import { TopicsService } from '../../../src/wire/generated/services.js'
import {
  CreateTopicRequest,
  DeleteTopicRequest,
  DescribeTopicRequest,
  type Partition,
} from '../../../src/wire/index.js'
import type { MemberSpec } from '../../support/cluster-processes.js'
import { waitFor } from '../../support/wait-for.js'
import { cpuTimeMs, timed, withCpuTime } from '../cpu-time.js'
import type { Group } from '../group.js'
import { h2load } from '../load/h2load.js'
import { appendMessage } from '../load/messages.js'
import { repeated, type Step } from '../measurement.js'
import { residentMemory } from './process-usage.js'
import { portOf, ThreeMembers } from './three-members.js'

type TopicStep = Step<ThreeMembers>

const name = 'orders'
const timeoutMs = 60_000
/**
 * Groups quiesce after a few heartbeats, and V8 releases memory once the process has been idle for
 * a while.
 */
const settlingMs = 20_000

const createStep: TopicStep = {
  rows: [{ name: 'create, 12 partitions, until all have leaders', unit: 'ms' }],
  async measure(members, time) {
    let topics = 0
    const createNext = () => createTopic(members, `topic-${topics++}`, 12)
    return [await withCpuTime(members.pids, () => repeated(createNext, time))]
  },
}

/** There is no steady rate to wait for, because every topic adds a Raft group. */
const createRateStep: TopicStep = {
  rows: [{ name: 'create, 1 partition, 10 at a time', unit: 'topics/s' }],
  async measure(members, time) {
    let topics = 0
    const creator = () => repeated(() => createTopic(members, `topic-${topics++}`, 1), time)
    const { figure: tookMs, cpuMs = Number.NaN } = await timed(members.pids, () =>
      Promise.all(Array.from({ length: 10 }, creator)),
    )
    return [{ figure: (topics * 1000) / tookMs, cpuMs: cpuMs / topics }]
  },
}

const manyTopicsStep: TopicStep = {
  rows: [200, 2000].map((count) => ({
    name: `${count.toLocaleString('en')} topics: CPU time of the leader per creation`,
    unit: 'ms',
  })),
  async measure(members) {
    const pid = members.pidOf(await members.leader())
    const beforeMs = cpuTimeMs(pid)
    const figures = []
    let topics = 0
    for (const count of [200, 2000]) {
      const creator = async () => {
        while (topics < count) await createTopic(members, `topic-${topics++}`, 1)
      }
      await Promise.all(Array.from({ length: 10 }, creator))
      figures.push({ figure: (cpuTimeMs(pid) - beforeMs) / count })
    }
    return figures
  },
}

const manyPartitionsStep: TopicStep = {
  rows: [
    { name: '1,000 partitions: create', unit: 'ms' },
    { name: '1,000 partitions: CPU usage of an idle member', unit: '% of a core' },
    { name: '1,000 partitions: resident memory of an idle member', unit: 'MiB' },
    { name: '1,000 partitions: delete', unit: 'ms' },
  ],
  async measure(members, { measureSeconds }) {
    const pid = members.pidOf(await members.leader())
    const creation = await timed(members.pids, () => createTopic(members, name, 1000))
    await pause(settlingMs)
    const beforeMs = cpuTimeMs(pid)
    await pause(measureSeconds * 1000)
    const percent = (cpuTimeMs(pid) - beforeMs) / (measureSeconds * 10)
    const { anonymousMib, fileBackedMib } = await residentMemory(pid)
    const deletion = await timed(members.pids, () => deleteTopic(members))
    return [creation, { figure: percent }, { figure: anonymousMib + fileBackedMib }, deletion]
  },
}

/**
 * The killed member is also the cluster leader, so new partition leaders can be recorded only after
 * another election.
 */
const failoverStep: TopicStep = {
  rows: [{ name: 'member killed, time until its 100 partitions have new leaders', unit: 'ms' }],
  async measure(members) {
    await createTopic(members, name, 300)
    const spec = await members.leader()
    const { leader: killedId } = await members.status(spec)
    const haveLeaders = async () => {
      const request = DescribeTopicRequest.create({ name })
      const { topic } = await anyClient(members).call(TopicsService.describeTopic, request)
      return topic?.partitions.every(({ leaderId }) => ![0n, killedId].includes(leaderId)) === true
    }
    await members.kill(spec)
    return [await timed(members.pids, () => waitFor('new leaders', haveLeaders, timeoutMs))]
  },
}

export const appendSteps: TopicStep[] = [
  { records: 1, connections: 1, streams: 1, label: 'one record, 1 connection' },
  { records: 1, connections: 100, streams: 1, label: 'one record, 100 connections' },
  { records: 100, connections: 1, streams: 16, label: '100 records, 1 connection x 16 streams' },
].map(({ records, label, ...shape }) => ({
  rows: [{ name: `append, ${label}`, unit: 'records/s' }],
  async measure(members, time) {
    const [partition] = await createTopic(members, name, 1)
    const call = { path: TopicsService.append.path, message: appendMessage(name, records) }
    const measured = await h2load({
      port: portOf(leaderOf(members, partition)),
      pids: members.pids,
      ...call,
      ...shape,
      ...time,
    })
    const { figure, cpuMs = Number.NaN } = measured
    return [{ ...measured, figure: figure * records, cpuMs: cpuMs / records }]
  },
}))

const keyedSteps: TopicStep[] = [10, 100].map((partitions) => ({
  rows: [{ name: `keyed producer, ${partitions} partitions, 5,000 in flight`, unit: 'records/s' }],
  async measure(members, time) {
    await createTopic(members, name, partitions)
    await using client = connect(`127.0.0.1:${portOf(await members.leader())}`, { timeoutMs })
    await using producer = client.topics.producer(name)
    const keys = Array.from({ length: 5000 }, (_, index) => `key${index}`)
    const value = 'x'.repeat(256)
    const round = () => Promise.all(keys.map((key) => producer.send(value, { key })))
    const { figure: roundMs, cpuMs = Number.NaN } = await withCpuTime(members.pids, () =>
      repeated(round, time),
    )
    return [{ figure: (keys.length * 1000) / roundMs, cpuMs: cpuMs / keys.length }]
  },
}))

/** Topic benchmarks with three replicas on three members, and 256-byte records. */
export const topicGroup: Group<ThreeMembers> = {
  lifetime: 'measurement',
  open: ThreeMembers.start,
  obstacle: ({ hasTopics }) => (hasTopics ? undefined : 'no topics'),
  steps: [
    createStep,
    createRateStep,
    manyTopicsStep,
    manyPartitionsStep,
    failoverStep,
    ...appendSteps,
    ...keyedSteps,
  ],
}

export async function createTopic(
  members: ThreeMembers,
  name: string,
  partitions: number,
): Promise<readonly Partition[]> {
  const request = CreateTopicRequest.create({ name, partitions, replicationFactor: 3 })
  const created = await anyClient(members).call(TopicsService.createTopic, request, timeoutMs)
  if (created.warnings.length > 0) throw new Error(created.warnings.join('; '))
  return created.topic?.partitions ?? []
}

async function deleteTopic(members: ThreeMembers): Promise<void> {
  const request = DeleteTopicRequest.create({ name })
  const { failures } = await anyClient(members).call(TopicsService.deleteTopic, request, timeoutMs)
  if (failures.length > 0) throw new Error(failures.join('; '))
}

function anyClient(members: ThreeMembers) {
  return members.clientOf(members.running[0] as MemberSpec)
}

export function leaderOf(members: ThreeMembers, partition: Partition | undefined): MemberSpec {
  const leader = partition?.replicas.find(({ brokerId }) => brokerId === partition.leaderId)
  const spec = members.running.find((each) => each.name === leader?.name)
  if (spec === undefined) throw new Error('the partition has no leader')
  return spec
}
