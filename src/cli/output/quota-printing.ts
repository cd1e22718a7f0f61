import type { PrefixQuota, RuleSummary } from '../../wire/index.js'
import { dataField } from './key-output.js'
import { formatSize } from './printing.js'

/** The rule of a prefix that has a quota. */
export type QuotaSummary = RuleSummary & { readonly quota: PrefixQuota }

export function quotasOf(rules: readonly RuleSummary[]): QuotaSummary[] {
  return rules.filter((rule): rule is QuotaSummary => rule.quota !== undefined)
}

export const quotaHeadings = ['USED', 'QUOTA', 'PERCENT', 'WRITES'] as const

/** The cells under {@link quotaHeadings}. Without a limit on bytes, the server counts none. */
export function quotaCells({
  quota: { bytes, writesPerSecond },
  usedBytes,
}: QuotaSummary): string[] {
  const size =
    bytes > 0
      ? [formatSize(usedBytes), formatSize(bytes), `${Math.floor((usedBytes * 100) / bytes)}%`]
      : ['-', '-', '-']
  return [...size, writesPerSecond > 0 ? `${writesPerSecond}/s` : '-']
}

/** Omits a limit that is not set. */
export function quotaJson({ prefix, quota, usedBytes }: QuotaSummary): object {
  return { ...limitsJson(prefix, quota), ...(quota.bytes > 0 && { usedBytes }) }
}

export function limitsJson(prefix: Buffer, { bytes, writesPerSecond }: PrefixQuota): object {
  return {
    ...dataField('prefix', prefix),
    ...(bytes > 0 && { bytes }),
    ...(writesPerSecond > 0 && { writesPerSecond }),
  }
}
