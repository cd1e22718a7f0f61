import { useState } from 'preact/hooks'
import { excerpt, shownValue } from '../base/bytes.js'
import { formatBytes, formatCount, formatCounted } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { RevealButton, useSecrets } from '../diff/secrets.js'
import {
  maxPartitions,
  type RecordQuery,
  readLatestRecords,
  type TopicRecord,
} from './record-store.js'

const collapsedBytes = 200
const expandedBytes = 16 * 1024

export interface LatestRecordsProps {
  readonly topic: string
  readonly partitionCount: number
}

/** Records are grouped by partition, because they have no order across partitions. */
export function LatestRecords({ topic, partitionCount }: LatestRecordsProps) {
  const [readAt, setReadAt] = useState(() => new Date())
  const [chosen, setChosen] = useState('all')
  const all = Array.from({ length: partitionCount }, (_, partition) => partition)
  const partitions = chosen === 'all' ? all.slice(0, maxPartitions) : [Number(chosen)]
  return (
    <section class="records" aria-label={`Latest records of ${topic}`}>
      <header>
        <h2>Latest records</h2>
        <select
          aria-label="Partition"
          value={chosen}
          onChange={({ currentTarget }) => {
            setChosen(currentTarget.value)
            setReadAt(new Date())
          }}
        >
          <option value="all">
            {partitionCount > maxPartitions
              ? `First ${maxPartitions} partitions`
              : 'All partitions'}
          </option>
          {all.map((partition) => (
            <option key={partition} value={partition}>{`Partition ${partition}`}</option>
          ))}
        </select>
        <span class="quiet">{`as of ${readAt.toLocaleTimeString()}`}</span>
        <button type="button" onClick={() => setReadAt(new Date())}>
          Refresh
        </button>
      </header>
      {partitions.map((partition) => (
        <RecordList
          key={`${chosen} ${partition}`}
          topic={topic}
          partition={partition}
          sharedBy={partitions.length}
          readAt={readAt}
        />
      ))}
    </section>
  )
}

/** Loads separately, so that an offline partition does not hide the others. */
function RecordList({ readAt, ...query }: RecordQuery & { readonly readAt: Date }) {
  const { server } = useSurroundings()
  const { partition, sharedBy } = query
  const { value, error } = useLoaded(
    () => readLatestRecords(server, query),
    [server, sharedBy, readAt],
  )
  const { records = [], total = 0 } = value ?? {}
  const counted = formatCounted(total, 'record')
  const summary = records.length < total ? `latest ${records.length} of ${counted}` : counted
  return (
    <>
      <h3>
        {`Partition ${partition} `}
        <span class={error === undefined ? 'quiet' : 'failure'}>
          {error?.message ?? (value === undefined ? 'loading…' : summary)}
        </span>
      </h3>
      {records.length > 0 && (
        <ol aria-label={`Records of partition ${partition}`}>
          {records.map((record) => (
            <RecordRow key={record.offset} {...record} />
          ))}
        </ol>
      )}
    </>
  )
}

function RecordRow({ offset, value: payload }: TopicRecord) {
  const secrets = useSecrets('', { before: undefined, after: payload })
  const value = secrets.after ?? ''
  const [isExpanded, setIsExpanded] = useState(false)
  return (
    <li>
      <span class="quiet" title="Offset">
        {formatCount(offset)}
      </span>
      <span>
        <bdi class="mono">
          {excerpt(value, isExpanded ? expandedBytes : collapsedBytes, shownValue)}
        </bdi>{' '}
        {value.length > collapsedBytes && (
          <button
            type="button"
            class="link"
            aria-expanded={isExpanded}
            onClick={() => setIsExpanded(!isExpanded)}
          >
            {isExpanded ? 'Show less' : 'Show more'}
          </button>
        )}{' '}
        <RevealButton secrets={secrets} />
      </span>
      <span class="quiet">{!secrets.isMasked && formatBytes(value.length)}</span>
    </li>
  )
}
