import type { ByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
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

/** The size of the names and contents of a schema's files, or 0 without a schema. */
export function schemaBytesOf(schema: PrefixSchema | undefined): number {
  const sizes = schema?.files.map(({ name, json }) => Buffer.byteLength(name + json)) ?? []
  return sizes.reduce((sum, size) => sum + size, 0)
}

export function quotePrefix(prefix: ByteString): string {
  return quote(Buffer.from(prefix, 'latin1').toString())
}
