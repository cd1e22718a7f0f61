import { useState } from 'preact/hooks'
import { quotaWarningFraction, versionOverheadBytes } from '../../domain/rules/rule-limits.js'
import type { Bytes } from '../base/bytes.js'
import { formatBytes, formatCount } from '../base/format.js'
import { useRepeated, useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { shownPrefix } from './prefixes.js'
import { type Quota, readQuotas } from './top-store.js'

const intervalMs = 10_000

/** The usage of the quotas that contain `prefix` or lie under it. Hidden if there are none. */
export function Quotas({ prefix }: { readonly prefix: Bytes }) {
  const { server } = useSurroundings()
  const [{ quotas, error }, setState] = useState<{ quotas: Quota[]; error?: Error }>({ quotas: [] })
  useRepeated(async () => {
    try {
      setState({ quotas: await readQuotas(server) })
    } catch (error) {
      setState((last) => ({ ...last, error: error as Error }))
    }
  }, intervalMs)
  const shown = quotas.filter(
    (each) => each.prefix.startsWith(prefix) || prefix.startsWith(each.prefix),
  )
  if (shown.length === 0) return null
  return (
    <section class="card ranking" aria-label="Quotas">
      <header>
        <h2>Quotas</h2>
      </header>
      {error !== undefined && (
        <p class="failed" role="alert">{`Cannot refresh: ${error.message}`}</p>
      )}
      <table>
        <thead>
          <tr>
            <th>Prefix</th>
            <th class="quiet">Used</th>
            <th>Percent</th>
            <th class="quiet">Write limit</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((quota) => (
            <QuotaRow key={quota.prefix} {...quota} />
          ))}
        </tbody>
      </table>
      <p class="quiet">{`Each version of a key uses its key, its value and ${versionOverheadBytes} bytes, until it is compacted.`}</p>
    </section>
  )
}

function QuotaRow({ prefix, bytes, usedBytes, writesPerSecond }: Quota) {
  const hasSize = bytes > 0
  const isLow = hasSize && usedBytes / bytes >= quotaWarningFraction
  return (
    <tr>
      <td>
        <a class="mono name" href={linkToKey(prefix, 'top')}>
          {shownPrefix(prefix)}
        </a>
        {hasSize && <meter aria-label="Share of the quota" value={usedBytes / bytes} />}
      </td>
      <td class="quiet">{hasSize ? `${formatBytes(usedBytes)} of ${formatBytes(bytes)}` : '–'}</td>
      <td class={isLow ? 'failed' : undefined}>
        {hasSize ? `${Math.floor((usedBytes * 100) / bytes)}%` : '–'}
      </td>
      <td class="quiet">
        {writesPerSecond > 0 ? `${formatCount(writesPerSecond)} per second` : '–'}
      </td>
    </tr>
  )
}
