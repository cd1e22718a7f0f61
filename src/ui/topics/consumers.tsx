import { useEffect, useMemo, useState } from 'preact/hooks'
import {
  type ConsumerLag,
  findOffsetKeys,
  lagNote,
  readLagsOf,
} from '../../domain/keys/consumer-lag.js'
import { excerpt } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { usePolled } from '../base/use-polled.js'
import { lagSourceOf } from './consumer-store.js'

/** Keeps opening a topic cheap, however large the store is. */
const firstLimits = { maxKeys: 100, maxRequests: 20 }
const maxNameBytes = 200

export interface ConsumersProps {
  readonly topic: string
  /** How often the lag is read. The search for consumers is repeated only on request. */
  readonly intervalMs: number
}

export function Consumers({ topic, intervalMs }: ConsumersProps) {
  const { server } = useSurroundings()
  const [findsAll, setFindsAll] = useState(false)
  const closed = useMemo(() => new AbortController(), [])
  useEffect(() => () => closed.abort(), [closed])
  const source = lagSourceOf(server, topic, closed.signal)
  const find = () => findOffsetKeys(source, topic, findsAll ? {} : firstLimits)
  const { value: found, error: searchError, reload } = useLoaded(find, [server, findsAll])
  const read = async () => found && readLagsOf(source, topic, found.keys)
  const { value: consumers, error = searchError } = usePolled(read, [found], intervalMs)
  return (
    <section class="records consumers" aria-label={`Consumers of ${topic}`}>
      <header>
        <h2>Consumers</h2>
        <button type="button" onClick={reload}>
          Find new consumers
        </button>
      </header>
      {error !== undefined && <p class="failure">{error.message}</p>}
      {consumers?.map((each) => (
        <ConsumerRow key={JSON.stringify([each.namespace, each.name])} {...each} />
      ))}
      {consumers?.length === 0 && <p class="quiet">No named consumers found.</p>}
      {found?.isRestricted && (
        <p class="quiet">Only consumers whose offsets you may read are shown.</p>
      )}
      {found?.isTruncated && (
        <p class="quiet">
          Not all keys were searched.{' '}
          <button type="button" class="link" disabled={findsAll} onClick={() => setFindsAll(true)}>
            Find all consumers
          </button>
        </p>
      )}
    </section>
  )
}

function ConsumerRow({ name, namespace, lag, partitions }: ConsumerLag) {
  const [isOpen, setIsOpen] = useState(false)
  const expired = partitions.reduce((sum, { expired = 0 }) => sum + expired, 0)
  return (
    <div>
      <p>
        <button
          type="button"
          class="link"
          aria-expanded={isOpen}
          onClick={() => setIsOpen(!isOpen)}
        >
          <bdi>{excerpt(name, maxNameBytes)}</bdi>
        </button>{' '}
        {namespace !== '' && <bdi class="quiet">{`in ${excerpt(namespace, maxNameBytes)} `}</bdi>}
        <span class={lag === undefined ? 'tag bad' : 'tag'}>
          {`lag ${lag === undefined ? 'unknown' : formatCount(lag)}`}
        </span>
        {expired > 0 && <span class="tag bad">{`${formatCount(expired)} expired`}</span>}
      </p>
      {isOpen && (
        <table>
          <thead>
            <tr>
              <th>Partition</th>
              <th>Offset</th>
              <th>End</th>
              <th>Lag</th>
            </tr>
          </thead>
          <tbody>
            {partitions.map((each) => (
              <tr key={each.partition}>
                <td>{each.partition}</td>
                <td>{countOrDash(each.offset)}</td>
                <td>{countOrDash(each.endOffset)}</td>
                <td>
                  {countOrDash(each.lag)}
                  {lagNote(each) !== '' && <span class="quiet">{` (${lagNote(each)})`}</span>}
                </td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </div>
  )
}

function countOrDash(count: number | undefined): string {
  return count === undefined ? '–' : formatCount(count)
}
