import { useState } from 'preact/hooks'
import { formatCount, formatCounted, formatId } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { CallError } from '../base/server.js'
import { usePolled } from '../base/use-polled.js'
import { Consumers } from './consumers.js'
import { LatestRecords } from './latest-records.js'
import { readTopics } from './topic-list.js'
import { type Broker, type Partition, readPartitions, type Topic } from './topic-store.js'

const readIntervalMs = 5000
/** Lag below this is normal and not shown. */
const noticeableLag = 100
const noAccess =
  'You may not read any topic. To see one, ask for read permission on the key __metastore/topics/NAME.'

export function Topics() {
  const { server } = useSurroundings()
  const { value, error } = usePolled(() => readTopics(server), [server], readIntervalMs)
  const [opened, setOpened] = useState<readonly Topic[]>([])
  if (error !== undefined)
    return (
      <p class="hint" role="alert">
        {error instanceof CallError && error.isForbidden ? noAccess : error.message}
      </p>
    )
  if (value === undefined) return null
  const { topics: listed = [], more = false } = value
  // An open topic stays after it has left the list, and says why.
  const topics = [...listed, ...opened.filter((topic) => !listed.some(isSameAs(topic)))]
  const toggle = (topic: Topic, isOpen: boolean) =>
    setOpened((last) => [
      ...last.filter((each) => !isSameAs(topic)(each)),
      ...(isOpen ? [topic] : []),
    ])
  return (
    <>
      <header class="title">
        <h1>Topics</h1>
        {more && <p class="quiet">{`Showing the first ${formatCount(listed.length)}`}</p>}
      </header>
      {topics.length === 0 && (
        <p class="hint">
          No topics yet. Create one with <code>metastore topic create orders</code>.
        </p>
      )}
      {topics.length > 0 && (
        <ul class="card topics">
          {topics.map((topic) => (
            <TopicRow
              key={topic.name}
              topic={topic}
              isOpen={opened.some(isSameAs(topic))}
              onToggle={(isOpen) => toggle(topic, isOpen)}
            />
          ))}
        </ul>
      )}
    </>
  )
}

function isSameAs({ name }: Topic): (other: Topic) => boolean {
  return (other) => other.name === name
}

interface TopicRowProps {
  readonly topic: Topic
  readonly isOpen: boolean
  onToggle(isOpen: boolean): void
}

function TopicRow({ topic, isOpen, onToggle }: TopicRowProps) {
  const { name, partition_count: partitions = 0, replication_factor: replicas = 0 } = topic
  return (
    <li>
      <details open={isOpen} onToggle={({ currentTarget }) => onToggle(currentTarget.open)}>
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
        {isOpen && <TopicDetails key={topic.topic_id} topic={name} />}
      </details>
    </li>
  )
}

function TopicDetails({ topic }: { readonly topic: string }) {
  const { server } = useSurroundings()
  const load = () => readPartitions(server, topic)
  const { value: partitions, error } = usePolled(load, [server], readIntervalMs)
  if (error !== undefined)
    return (
      <p class="hint" role="alert">
        {error.message}
      </p>
    )
  if (partitions === undefined) return null
  return (
    <>
      <Partitions partitions={partitions} />
      <Consumers topic={topic} intervalMs={readIntervalMs} />
      <LatestRecords topic={topic} partitionCount={partitions.length} />
    </>
  )
}

function Partitions({ partitions }: { readonly partitions: readonly Partition[] }) {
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
