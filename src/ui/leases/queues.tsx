import { maskSecrets } from '../../domain/keys/secrets.js'
import { excerpt, shown } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { More } from '../lists/more.js'
import { LeaseLink } from './lease-link.js'
import { type Leases, type Place, type Queue, readAllPlaces } from './lease-store.js'

const maxValueBytes = 200

/**
 * A lock's keys are empty. Keys with values can be candidates or service registrations, and nothing
 * that is stored tells them apart, so none of them is called a leader.
 */
export function Queues({ queues, hasMoreQueues }: Leases) {
  const locks = queues.filter(isLock)
  const groups = queues.filter((queue) => !isLock(queue))
  return (
    <>
      <QueueCard title="Locks" queues={locks} />
      <QueueCard
        title="Keys named after their lease"
        note="Such as service registrations or election candidates, oldest first. In an election, the oldest is the leader."
        queues={groups}
      />
      {hasMoreQueues && <p class="note">There are more locks and groups. Search to find them.</p>}
    </>
  )
}

function isLock({ places }: Queue): boolean {
  return places.every(({ value }) => value === '')
}

interface QueueCardProps {
  readonly title: string
  readonly note?: string
  readonly queues: readonly Queue[]
}

function QueueCard({ title, note, queues }: QueueCardProps) {
  if (queues.length === 0) return null
  return (
    <section class="card queues" aria-label={title}>
      <h2>{title}</h2>
      {note !== undefined && <p class="quiet">{note}</p>}
      <ul>
        {queues.map((queue) => (
          <QueueRow key={queue.name} queue={queue} />
        ))}
      </ul>
    </section>
  )
}

function QueueRow({ queue }: { readonly queue: Queue }) {
  const { server } = useSurroundings()
  const { name, places, count } = queue
  const hasRoles = isLock(queue)
  const label = `${hasRoles ? 'Queue for' : 'Keys of'} ${shown(name)}`
  const render = (place: Place, index: number) => (
    <>
      {hasRoles && <Role isFirst={index === 0} />}
      <PlaceLink place={place} />
    </>
  )
  return (
    <li>
      <strong class="mono">{shown(name)}</strong>
      <div>
        <More
          label={label}
          first={places}
          count={count}
          loadAll={() => readAllPlaces(server, name)}
          render={render}
        >
          <ol aria-label={label}>
            {places.map((place, index) => (
              <li key={place.key}>{render(place, index)}</li>
            ))}
          </ol>
        </More>
      </div>
    </li>
  )
}

function Role({ isFirst }: { readonly isFirst: boolean }) {
  return (
    <>
      <span class={isFirst ? 'tag strong' : 'tag'}>{isFirst ? 'holder' : 'waiting'}</span>{' '}
    </>
  )
}

function PlaceLink({ place: { key, value, lease } }: { readonly place: Place }) {
  if (value === '') return <LeaseLink id={lease} />
  return (
    <a class="mono" href={linkToKey(key)}>
      {excerpt(maskSecrets(key, value) ?? value, maxValueBytes)}
    </a>
  )
}
