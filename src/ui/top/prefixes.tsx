import { type Bytes, excerpt, fromBase64 } from '../base/bytes.js'
import { formatBytes, formatCount, formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { Icon } from '../base/icon.js'
import { linkToKey } from '../base/route.js'
import { OwnedPrefixes } from './owned-prefixes.js'
import { BarTable, type Column, Ranking } from './ranking.js'
import { type PrefixSize, type PrefixSizes, readSizes, type SizeOrder, sum } from './top-store.js'

const intervalMs = 10_000
const maxShownBytes = 200

type SizeColumn = Column<SizeOrder, PrefixSize>

const columns: readonly [SizeColumn, ...SizeColumn[]] = [
  {
    order: 'TOTAL_BYTES',
    title: 'Total',
    measure: (row) => sum(row.bytes, row.history_bytes),
    format: formatBytes,
  },
  { order: 'KEYS', title: 'Keys', measure: (row) => sum(row.keys), format: formatCount },
  { order: 'BYTES', title: 'Current', measure: (row) => sum(row.bytes), format: formatBytes },
  {
    order: 'HISTORY_BYTES',
    title: 'History',
    measure: (row) => sum(row.history_bytes),
    format: (bytes, row) =>
      bytes === 0
        ? '–'
        : `${formatBytes(bytes)} in ${formatCounted(sum(row.history_versions), 'version')}`,
  },
]

export function shownPrefix(prefix: Bytes): string {
  return excerpt(prefix, maxShownBytes)
}

/** The largest keys and folders under `prefix`. */
export function Prefixes({ prefix }: { readonly prefix: Bytes }) {
  const { server } = useSurroundings()
  return (
    <Ranking
      title="Prefixes"
      columns={columns}
      selection={prefix}
      intervalMs={intervalMs}
      forbidden={<OwnedPrefixes />}
      read={(order, signal) => readSizes(server, prefix, order, signal)}
    >
      {(sizes, ranked) => (
        <>
          <p class="quiet">{summaryOf(sizes)}</p>
          <BarTable
            nameTitle="Prefix"
            columns={columns}
            ranked={ranked}
            total={sizes.total ?? {}}
            rows={(sizes.children ?? []).map((row) => ({
              id: `${row.is_key} ${row.prefix}`,
              name: <ChildLink child={row} />,
              row,
            }))}
          />
        </>
      )}
    </Ranking>
  )
}

function ChildLink({ child }: { readonly child: PrefixSize }) {
  const prefix = fromBase64(child.prefix)
  // A deleted key has nothing but its history.
  const keyPage = sum(child.keys) > 0 ? 'keys' : 'history'
  const isStem = !child.is_key && !prefix.endsWith('/')
  return (
    <a class="mono name" href={linkToKey(prefix, child.is_key ? keyPage : 'top')}>
      <Icon name={child.is_key ? 'key' : 'folder'} />
      {`${shownPrefix(prefix)}${isStem ? '…' : ''}`}
    </a>
  )
}

function summaryOf({ total = {}, children = [], child_count }: PrefixSizes): string {
  if (children.length === 0) return 'No keys or history.'
  const count = sum(child_count)
  const parts = [
    formatCounted(sum(total.keys), 'key'),
    `${formatBytes(sum(total.bytes))} current`,
    `${formatBytes(sum(total.history_bytes))} of history`,
  ]
  if (count > children.length) parts.push(`showing ${children.length} of ${formatCount(count)}`)
  return parts.join(' · ')
}
