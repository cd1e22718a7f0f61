import type { ByteString } from '../../../base/encoding/bytes.js'
import type { PrefixQuota, PrefixSchema } from '../../../wire/index.js'

/** Immutable. A change of the schema or the quota replaces it. */
export interface Rule {
  readonly prefix: ByteString
  readonly schema: PrefixSchema | undefined
  /** See `digestOfSchema`. Empty without a schema. */
  readonly schemaDigest: string
  readonly quota: PrefixQuota | undefined
}

/** Returns 0 if the rule does not limit bytes. */
export function byteLimitOf(rule: Rule | undefined): number {
  return rule?.quota?.bytes ?? 0
}
