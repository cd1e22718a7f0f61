import { quotaWarningFraction } from '../../domain/rules/rule-limits.js'
import { formatCount } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { usePolled } from '../base/use-polled.js'
import { More, maxListedItems } from '../lists/more.js'
import { readLeaseUsage, type UserLeases } from './lease-store.js'

const intervalMs = 3000

/** Each user's leases against its limit. Hidden if no lease has a user that the viewer may see. */
export function LeaseUsers() {
  const { server } = useSurroundings()
  const { value, error } = usePolled(() => readLeaseUsage(server), [server], intervalMs)
  if (value === undefined || value.users.length === 0) return null
  const { users, count } = value
  return (
    <section class="card ranking" aria-label="Leases by user">
      <header>
        <h2>Leases by user</h2>
      </header>
      {error !== undefined && (
        <p class="failed" role="alert">{`Cannot refresh: ${error.message}`}</p>
      )}
      <More
        label="All users with leases"
        first={users}
        count={count}
        loadAll={async () => (await readLeaseUsage(server, maxListedItems)).users}
        render={(each) => (
          <>
            <UserName {...each} /> <span class="quiet">{describeUsage(each)}</span>
          </>
        )}
      >
        <table>
          <thead>
            <tr>
              <th>User</th>
              <th>Leases</th>
              <th>Percent</th>
            </tr>
          </thead>
          <tbody>
            {users.map((each) => (
              <UserRow key={each.user} {...each} />
            ))}
          </tbody>
        </table>
      </More>
    </section>
  )
}

function UserName({ user, isRemoved }: UserLeases) {
  return (
    <>
      {user === '' ? <span class="quiet">No user</span> : <span class="mono name">{user}</span>}
      {isRemoved && <span class="tag">deleted</span>}
    </>
  )
}

function describeUsage({ leases, limit }: UserLeases): string {
  return limit > 0 ? `${formatCount(leases)} of ${formatCount(limit)}` : formatCount(leases)
}

function UserRow(usage: UserLeases) {
  const { leases, limit } = usage
  const hasLimit = limit > 0
  const isLow = hasLimit && leases / limit >= quotaWarningFraction
  return (
    <tr>
      <td>
        <UserName {...usage} />
        {hasLimit && <meter aria-label="Share of the limit" value={leases / limit} />}
      </td>
      <td>{describeUsage(usage)}</td>
      <td class={isLow ? 'failed' : undefined}>
        {hasLimit ? `${Math.floor((leases * 100) / limit)}%` : '–'}
      </td>
    </tr>
  )
}
