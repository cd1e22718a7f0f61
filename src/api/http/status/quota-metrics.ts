import { isUtf8 } from 'node:buffer'
import { emptyBuffer } from '../../../base/encoding/bytes.js'
import type { QuotaStatus } from '../../../store/store.js'

interface QuotaGauge {
  readonly name: string
  readonly help: string
  /** Returns undefined if the prefix has no such series. */
  readonly read: (quota: QuotaStatus) => number | undefined
}

export const quotaGauges: readonly QuotaGauge[] = [
  {
    name: 'metastore_prefix_quota_bytes',
    help: "Limit on a prefix's values and history, in bytes.",
    read: ({ bytes }) => bytes || undefined,
  },
  {
    name: 'metastore_prefix_quota_used_bytes',
    help: 'The part of it in use.',
    read: ({ usedBytes }) => usedBytes,
  },
  {
    name: 'metastore_prefix_quota_writes_per_second',
    help: "Limit on a prefix's writes through this member.",
    read: ({ writesPerSecond }) => writesPerSecond || undefined,
  },
  {
    name: 'metastore_prefix_waiting_writes',
    help: 'Writes that wait on this member because of that limit.',
    read: ({ writesPerSecond, waitingWrites }) => (writesPerSecond > 0 ? waitingWrites : undefined),
  },
]

/**
 * Reduces the quotas to one without a prefix. It has the size of the fullest, and the write rate of
 * the one with the most waiting writes.
 */
export function unnamedQuota(quotas: readonly QuotaStatus[]): QuotaStatus {
  const fullness = ({ bytes, usedBytes = 0 }: QuotaStatus): number => usedBytes / bytes
  const [fullest] = quotas
    .filter(({ bytes }) => bytes > 0)
    .sort((one, other) => fullness(other) - fullness(one))
  const [busiest] = quotas
    .filter(({ writesPerSecond }) => writesPerSecond > 0)
    .sort((one, other) => other.waitingWrites - one.waitingWrites)
  return {
    prefix: emptyBuffer,
    bytes: fullest?.bytes ?? 0,
    usedBytes: fullest?.usedBytes,
    writesPerSecond: busiest?.writesPerSecond ?? 0,
    waitingWrites: busiest?.waitingWrites ?? 0,
  }
}

export function quotaSamples(
  quotas: readonly QuotaStatus[],
  { read }: QuotaGauge,
): { labels: { prefix: string }; value: number }[] {
  return quotas.flatMap((quota) => {
    const value = read(quota)
    return value === undefined ? [] : { labels: { prefix: labelOf(quota.prefix) }, value }
  })
}

/** Replacement characters could give two prefixes one label, and so duplicate series. */
function labelOf(prefix: Buffer): string {
  return isUtf8(prefix) ? prefix.toString() : `0x${prefix.toString('hex')}`
}
