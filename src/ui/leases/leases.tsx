import { useEffect, useState } from 'preact/hooks'
import { formatSeconds } from '../../base/time/durations.js'
import { maskSecrets } from '../../domain/keys/secrets.js'
import { shown } from '../base/bytes.js'
import { formatCount, formatCounted, formatId } from '../base/format.js'
import { useRepeated, useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { type Lease, type Leases, type Place, readLeases, revokeLease } from './lease-store.js'

const readIntervalMs = 5000
const maxNameCharacters = 200

/** Leases with their keys, locks and elections. */
export function LeasesPage() {
  const { server } = useSurroundings()
  const [found, setFound] = useState<Leases>()
  const [error, setError] = useState<string>()
  const read = async () => {
    try {
      setFound(await readLeases(server))
      setError(undefined)
    } catch (problem) {
      setError((problem as Error).message)
    }
  }
  useRepeated(read, readIntervalMs)
  if (found === undefined) return error === undefined ? null : <p class="hint">{error}</p>
  const { leases, queues, count } = found
  return (
    <>
      <header class="title">
        <h1>Leases</h1>
        {count > leases.length && (
          <p class="quiet">{`${formatCount(leases.length)} of ${formatCount(count)}`}</p>
        )}
      </header>
      {count === 0 && (
        <p class="hint">
          {server.user === undefined ? 'No leases.' : 'No leases on keys you can read.'} A lease
          expires after its TTL unless a client keeps it alive. Its attached keys are then deleted.
        </p>
      )}
      {queues.length > 0 && <Queues {...found} />}
      {leases.length > 0 && (
        <ul class="card leases">
          {leases
            .toSorted((one, other) => one.endsAtMs - other.endsAtMs)
            .map((lease) => (
              <LeaseRow key={lease.id} lease={lease} onRevoked={read} />
            ))}
        </ul>
      )}
    </>
  )
}

function Queues({ queues, hasMoreQueues }: Leases) {
  return (
    <section class="card queues">
      <h2>Locks and elections</h2>
      <ul>
        {queues.map(({ name, places, others }) => (
          <li key={name}>
            <strong class="mono">{shown(name)}</strong>
            <ol aria-label={`Queue for ${shown(name)}`}>
              {places.map((place, index) => (
                <PlaceRow key={place.key} place={place} isFirst={index === 0} />
              ))}
              {others > 0 && <li class="quiet">{`and ${formatCount(others)} more`}</li>}
            </ol>
          </li>
        ))}
        {hasMoreQueues && <li class="quiet">Browse the Keys page to see the rest.</li>}
      </ul>
    </section>
  )
}

/** Shows an election candidate's value, or the lease for a lock key, which has no value. */
function PlaceRow({ place, isFirst }: { readonly place: Place; readonly isFirst: boolean }) {
  const { key, value, lease } = place
  const role = value === '' ? 'holder' : 'leader'
  return (
    <li>
      <span class={isFirst ? 'tag strong' : 'tag'}>{isFirst ? role : 'waiting'}</span>{' '}
      <a class="mono" href={linkToKey(key)}>
        {value === ''
          ? `lease ${formatId(lease)}`
          : shown(maskSecrets(key, value) ?? value).slice(0, maxNameCharacters)}
      </a>
    </li>
  )
}

function LeaseRow({ lease, onRevoked }: { readonly lease: Lease; onRevoked(): Promise<void> }) {
  const { server, mayEdit, tell, confirm } = useSurroundings()
  const seconds = useSecondsTo(lease.endsAtMs)
  const { id, keys, keyCount, grantedSeconds } = lease
  const revoke = async () => {
    const isConfirmed = await confirm({
      title: `Revoke lease ${formatId(id)}?`,
      consequence: `This deletes the ${formatCounted(keyCount, 'key')} attached to it. Its client loses any lock or leadership that depends on it.`,
      action: 'Revoke lease',
    })
    if (!isConfirmed) return
    try {
      await revokeLease(server, id)
    } catch (error) {
      tell(`Revoke failed: ${(error as Error).message}`)
    }
    await onRevoked()
  }
  return (
    <li>
      <span class="time">{formatSeconds(seconds)}</span>
      <meter
        min={0}
        max={Math.max(grantedSeconds, 1)}
        value={seconds}
        aria-label={`Remaining TTL of lease ${formatId(id)}`}
      />
      <span class="quiet mono">{formatId(id)}</span>
      {mayEdit && (
        <button type="button" class="danger" onClick={revoke}>
          Revoke
        </button>
      )}
      {keys.length > 0 && (
        <ul>
          {keys.map((key) => (
            <li key={key}>
              <a class="mono" href={linkToKey(key)}>
                {shown(key)}
              </a>
            </li>
          ))}
          {keyCount > keys.length && (
            <li class="quiet">{`and ${formatCount(keyCount - keys.length)} more`}</li>
          )}
        </ul>
      )}
    </li>
  )
}

/** Returns the remaining seconds, updated every second. */
function useSecondsTo(endMs: number): number {
  const [nowMs, setNowMs] = useState(() => Date.now())
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), 1000)
    return () => clearInterval(timer)
  }, [])
  return Math.max(0, Math.round((endMs - nowMs) / 1000))
}
