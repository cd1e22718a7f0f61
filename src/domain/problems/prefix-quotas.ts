import { quote } from '../../base/encoding/quoting.js'
import { quotaWarningFraction } from '../rules/rule-limits.js'
import { namingProblem, type Problem } from './kinds.js'

interface QuotaUsage {
  readonly prefix: Buffer
  /** 0 means unlimited. */
  readonly bytes: number
  readonly usedBytes: number | undefined
}

const maxNamedPrefixes = 20

/** The details omit the usage, so that members whose counts lag report the same problem. */
export function prefixQuotaProblems(quotas: readonly QuotaUsage[]): Problem[] {
  const low = quotas.filter(
    ({ bytes, usedBytes = 0 }) => bytes > 0 && usedBytes / bytes >= quotaWarningFraction,
  )
  const state = `uses at least ${quotaWarningFraction * 100}% of its quota`
  const named = low.slice(0, maxNamedPrefixes).map(({ prefix }) =>
    namingProblem('prefix-quota', `${quote(prefix.toString())} ${state}`, {
      maskedDetail: `a prefix that you may not read ${state}`,
      prefixBase64: prefix.toString('base64'),
    }),
  )
  if (low.length === named.length) return named
  const more = `and ${low.length - named.length} more`
  return [...named, namingProblem('prefix-quota', more, { maskedDetail: more })]
}
