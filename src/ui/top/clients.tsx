import { escapeControls } from '../../base/encoding/quoting.js'
import { type Bytes, fromBase64 } from '../base/bytes.js'
import {
  formatBytes,
  formatCount,
  formatCounted,
  formatId,
  formatMs,
  formatRate,
} from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { shownPrefix } from './prefixes.js'
import { BarTable, type Column, Ranking } from './ranking.js'
import {
  type Activity,
  type ActivityOrder,
  type Client,
  type ClientActivity,
  readClients,
  sum,
} from './top-store.js'

const intervalMs = 2000

type ActivityColumn = Column<ActivityOrder, Activity>

const columns: readonly [ActivityColumn, ...ActivityColumn[]] = [
  {
    order: 'TIME',
    title: 'Time',
    measure: (row) => sum(row.time_micros) / 1000,
    format: (ms) => (ms < 1000 ? formatMs(ms) : `${formatRate(ms / 1000)} s`),
  },
  {
    order: 'REQUESTS',
    title: 'Requests',
    measure: (row) => sum(row.requests),
    format: formatCount,
  },
  {
    order: 'BYTES',
    title: 'Bytes',
    measure: (row) => sum(row.received_bytes, row.sent_bytes),
    format: formatBytes,
  },
  { order: 'WATCHES', title: 'Watches', measure: (row) => sum(row.watches), format: formatCount },
  { order: 'WRITES', title: 'Writes', measure: (row) => sum(row.writes), format: formatCount },
  {
    order: 'WRITTEN_BYTES',
    title: 'Written',
    measure: (row) => sum(row.written_bytes),
    format: formatBytes,
  },
]

/** The most active clients of all members under `prefix`. */
export function Clients({ prefix }: { readonly prefix: Bytes }) {
  const { server } = useSurroundings()
  return (
    <Ranking
      title="Clients"
      columns={columns}
      selection={prefix}
      intervalMs={intervalMs}
      forbidden={<p class="quiet">Log in as a user with the root role to see clients.</p>}
      read={(order, signal) => readClients(server, prefix, order, signal)}
    >
      {(activity, ranked) => (
        <>
          <p class="quiet">{summaryOf(activity)}</p>
          {activity.missing?.map(({ member_id = '0', name }) => (
            <p key={member_id} class="failed">
              {`The clients of member ${escapeControls(name || formatId(member_id))} are missing: it is unreachable.`}
            </p>
          ))}
          <BarTable
            nameTitle="Client"
            columns={columns}
            ranked={ranked}
            total={activity.total ?? {}}
            rows={(activity.clients ?? []).map((client) => ({
              id: `${client.kind} ${client.name}`,
              name: <ClientName client={client} />,
              row: client.total ?? {},
            }))}
          />
        </>
      )}
    </Ranking>
  )
}

function ClientName({ client }: { readonly client: Client }) {
  const { kind = '', name = '', address = '', prefixes = [] } = client
  const named = prefixes.map(({ prefix }) => fromBase64(prefix)).filter((prefix) => prefix !== '')
  return (
    <div class="client">
      <strong>{escapeControls(name)}</strong>
      <span class="tag">{kind}</span>
      {address !== name && <span class="quiet">{escapeControls(address)}</span>}
      {named.map((prefix) => (
        <a key={prefix} class="mono" href={linkToKey(prefix, 'top')}>
          {shownPrefix(prefix)}
        </a>
      ))}
    </div>
  )
}

function summaryOf({ total = {}, window_seconds }: ClientActivity): string {
  const requests = formatCounted(sum(total.requests), 'request')
  return `${requests} in the last ${sum(window_seconds)} s · open watches: ${formatCount(total.watches)}`
}
