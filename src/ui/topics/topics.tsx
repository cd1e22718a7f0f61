import { useState } from 'preact/hooks'
import { formatCount, formatCounted, formatId } from '../base/format.js'
import { useLoaded, useRepeated, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { Consumers } from './consumers.js'
import { LatestRecords } from './latest-records.js'
import {
  type Broker,
  type Partition,
  readPartitions,
  readTopics,
  type Topic,
} from './topic-store.js'

const readIntervalMs = 5000
/** Lag below this is normal and not shown. */
const noticeableLag = 100

export function Topics() {
  const { server, revision } = useSurroundings()
  const { value, error } = useLoaded(() => readTopics(server), [server], revision)
  if (value === undefined) return error === undefined ? null : <p class="hint">{error.message}</p>
  const { topics = [], more = false } = value
  return (
    <>
      <header class="title">
        <h1>Topics</h1>
        {more && <p class="quiet">{`Showing the first ${formatCount(topics.length)}`}</p>}
      </header>
      {topics.length === 0 && (
        <p class="hint">
          No topics yet. Create one with <code>metastore topic create orders</code>.
        </p>
      )}
      {topics.length > 0 && (
        <ul class="card topics">
          {topics.map((topic) => (
            <TopicRow key={topic.topic_id} topic={topic} />
          ))}
        </ul>
      )}
    </>
  )
}

function TopicRow({ topic }: { readonly topic: Topic }) {
  const [isOpen, setIsOpen] = useState(false)
  const { name, partition_count: partitions = 0, replication_factor: replicas = 0 } = topic
  return (
    <li>
      <details onToggle={({ currentTarget }) => setIsOpen(currentTarget.open)}>
        <summary>
          <Icon name="right" />
          <strong>{name}</strong>
          <span class="quiet">
            {`${formatCounted(partitions, 'partition')}, ${replicas > 1 ? 'up to ' : ''}${formatCounted(replicas, 'replica')} each`}
          </span>
          {replicas === 1 && (
            <span
              class="tag"
              title={`Losing one member can lose records. In a cluster, run "metastore topic alter ${name} --replicas 3".`}
            >
              single copy
            </span>
          )}
        </summary>
        {isOpen && <Partitions topic={name} />}
        {isOpen && <Consumers topic={name} />}
        {isOpen && <LatestRecords topic={name} partitionCount={partitions} />}
      </details>
    </li>
  )
}

function Partitions({ topic }: { readonly topic: string }) {
  const { server } = useSurroundings()
  const [partitions, setPartitions] = useState<readonly Partition[]>()
  const [problem, setProblem] = useState<string>()
  useRepeated(async () => {
    try {
      setPartitions(await readPartitions(server, topic))
      setProblem(undefined)
    } catch (error) {
      setProblem((error as Error).message)
    }
  }, readIntervalMs)
  if (problem !== undefined) return <p class="hint">{problem}</p>
  if (partitions === undefined) return null
  return (
    <table>
      <thead>
        <tr>
          <th>Partition</th>
          <th>Leader</th>
          <th>Replicas</th>
          <th>Records</th>
        </tr>
      </thead>
      <tbody>
        {partitions.map(
          ({ partition = 0, leader_id, replicas = [], moving_to = [], records, lags }) => {
            const leader = [...replicas, ...moving_to].find(
              ({ broker_id }) => broker_id === leader_id,
            )
            return (
              <tr key={partition}>
                <td>{partition}</td>
                <td>{leader === undefined ? <span class="tag bad">none</span> : nameOf(leader)}</td>
                <td>
                  {replicas.map((broker) => (
                    <span key={broker.broker_id} class={broker.is_online ? 'tag' : 'tag bad'}>
                      {describeReplica(broker, lags.get(broker.broker_id))}
                    </span>
                  ))}
                  {moving_to.length > 0 && (
                    <span class="quiet">{` moving to ${moving_to.map(nameOf).join(', ')}`}</span>
                  )}
                </td>
                <td>{records === undefined ? '–' : formatCount(records)}</td>
              </tr>
            )
          },
        )}
      </tbody>
    </table>
  )
}

function describeReplica(broker: Broker, lag = 0): string {
  if (!broker.is_online) return `${nameOf(broker)} (offline)`
  return lag < noticeableLag
    ? nameOf(broker)
    : `${nameOf(broker)} (${formatCount(lag)} entries behind)`
}

function nameOf({ name, broker_id }: Broker): string {
  return name || formatId(broker_id)
}
