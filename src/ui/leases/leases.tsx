import { useEffect, useState } from 'preact/hooks'
import { formatSeconds } from '../../base/time/durations.js'
import { type Bytes, shown } from '../base/bytes.js'
import { useEntryState } from '../base/entry-state.js'
import { formatCount, formatCounted, formatId } from '../base/format.js'
import { useSettled, useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { usePolled } from '../base/use-polled.js'
import { More } from '../lists/more.js'
import { linkedLeaseId } from './lease-link.js'
import {
  type Lease,
  type LeaseQuery,
  pageSize,
  readAllKeys,
  readLeases,
  revokeLease,
} from './lease-store.js'
import { LeaseUsers } from './lease-users.js'
import { Queues } from './queues.js'

const readIntervalMs = 3000
/** Within the server's limit in any script. */
const maxSearchCharacters = 300

/** Leases with their keys and locks. `linked` is the hexadecimal ID of the only lease to show. */
export function LeasesPage({ linked }: { readonly linked: string | undefined }) {
  const [typed, setTyped] = useEntryState<string>('lease search', '')
  const text = useSettled(typed.trim().replace(/^0x(?=[\da-f]{8,16}$)/i, ''))
  const lease = linkedLeaseId(linked)
  return (
    <>
      <header class="title">
        <h1>{lease === undefined ? 'Leases' : `Lease ${formatId(lease)}`}</h1>
        {lease === undefined ? (
          <label class="search">
            <Icon name="search" />
            <input
              type="search"
              placeholder="Search by key, value, user or ID…"
              aria-label="Search leases"
              spellcheck={false}
              autocapitalize="off"
              maxLength={maxSearchCharacters}
              value={typed}
              onInput={({ currentTarget }) => setTyped(currentTarget.value)}
            />
          </label>
        ) : (
          <a href="#/leases">All leases</a>
        )}
      </header>
      {lease === undefined && text === '' && <LeaseUsers />}
      <FoundLeases key={`${lease} ${text}`} text={lease === undefined ? text : ''} lease={lease} />
    </>
  )
}

type Filter = Omit<LeaseQuery, 'skip'>

function FoundLeases({ text, lease }: Filter) {
  const { server } = useSurroundings()
  const [skip, setSkip] = useState(0)
  const load = () => readLeases(server, { text, lease, skip })
  const { value: found, error, reload } = usePolled(load, [server, skip], readIntervalMs)
  if (error !== undefined)
    return (
      <p class="hint" role="alert">
        {error.message}
      </p>
    )
  if (found === undefined) return null
  const { leases, count } = found
  if (count === 0) return <p class="hint">{describeNone({ text, lease }, server.user)}</p>
  return (
    <>
      <Queues {...found} />
      {(count > pageSize || skip > 0) && <Pages skip={skip} count={count} onMove={setSkip} />}
      {leases.length > 0 && (
        <ul class="card leases">
          {leases.map((each) => (
            <LeaseRow key={each.id} lease={each} onRevoked={reload} />
          ))}
        </ul>
      )}
    </>
  )
}

function describeNone({ text, lease }: Filter, user: string | undefined): string {
  if (lease !== undefined) {
    return `This lease has expired or was revoked${user === undefined ? '' : ', or you may not read its keys'}.`
  }
  if (text !== '') return 'No leases match this search.'
  const none = user === undefined ? 'No leases.' : 'No leases on keys you can read.'
  return `${none} A lease expires after its TTL unless a client keeps it alive. Its attached keys are then deleted.`
}

interface PagesProps {
  readonly skip: number
  readonly count: number
  onMove(skip: number): void
}

function Pages({ skip, count, onMove }: PagesProps) {
  const last = Math.floor((count - 1) / pageSize) * pageSize
  // Expired leases can take the page with them.
  useEffect(() => {
    if (skip > last) onMove(last)
  }, [skip, last])
  const end = Math.min(skip + pageSize, count)
  return (
    <nav class="pages" aria-label="Pages of leases">
      <p class="quiet">{`${formatCount(skip + 1)}–${formatCount(end)} of ${formatCount(count)}`}</p>
      <button type="button" disabled={skip === 0} onClick={() => onMove(skip - pageSize)}>
        Previous
      </button>
      <button type="button" disabled={skip >= last} onClick={() => onMove(skip + pageSize)}>
        Next
      </button>
    </nav>
  )
}

/** Shows the TTL as it was read. A countdown would reach zero while the client renews the lease. */
function LeaseRow({ lease, onRevoked }: { readonly lease: Lease; onRevoked(): void }) {
  const { server, mayEdit, tell, confirm } = useSurroundings()
  const { id, user, keys, keyCount, grantedSeconds, remainingSeconds } = lease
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
    onRevoked()
  }
  return (
    <li>
      <span class="time">{remainingSeconds === 0 ? '< 1 s' : formatSeconds(remainingSeconds)}</span>
      <span class="quiet">{`of ${formatSeconds(grantedSeconds)}`}</span>
      <meter
        min={0}
        max={Math.max(grantedSeconds, 1)}
        value={remainingSeconds}
        aria-label={`Remaining TTL of lease ${formatId(id)}`}
      />
      {user !== undefined && <span class="quiet user">{`by ${user}`}</span>}
      <span class="quiet mono">{formatId(id)}</span>
      {mayEdit && (
        <button type="button" class="danger" onClick={revoke}>
          Revoke
        </button>
      )}
      {keys.length > 0 && (
        <div class="lease-keys">
          <More
            label={`Keys of lease ${formatId(id)}`}
            first={keys}
            count={keyCount}
            loadAll={() => readAllKeys(server, id)}
            render={linkOf}
          >
            <ul>
              {keys.map((key) => (
                <li key={key}>{linkOf(key)}</li>
              ))}
            </ul>
          </More>
        </div>
      )}
    </li>
  )
}

function linkOf(key: Bytes) {
  return (
    <a class="mono" href={linkToKey(key)}>
      {shown(key)}
    </a>
  )
}
