import { type Bytes, fromBase64, toBase64 } from '../base/bytes.js'
import type { Server } from '../base/server.js'

export type SizeOrder = 'TOTAL_BYTES' | 'KEYS' | 'BYTES' | 'HISTORY_BYTES'
export type ActivityOrder = 'TIME' | 'REQUESTS' | 'BYTES' | 'WATCHES' | 'WRITES' | 'WRITTEN_BYTES'

export interface PrefixSize {
  readonly prefix?: string
  readonly is_key?: boolean
  readonly keys?: string
  readonly bytes?: string
  readonly history_versions?: string
  readonly history_bytes?: string
}

export interface PrefixSizes {
  readonly total?: PrefixSize
  readonly children?: readonly PrefixSize[]
  readonly child_count?: string
}

export interface Activity {
  readonly requests?: string
  readonly time_micros?: string
  readonly received_bytes?: string
  readonly sent_bytes?: string
  readonly watches?: string
  readonly writes?: string
  readonly written_bytes?: string
}

export interface Client {
  readonly kind?: string
  readonly name?: string
  readonly address?: string
  readonly total?: Activity
  readonly prefixes?: readonly { readonly prefix?: string }[]
}

export interface ClientActivity {
  readonly window_seconds?: string
  readonly total?: Activity
  readonly clients?: readonly Client[]
  readonly missing?: readonly {
    readonly member_id?: string
    readonly name?: string
    readonly reason?: string
  }[]
}

/** A limit of 0 means unlimited. */
export interface Quota {
  readonly prefix: Bytes
  readonly bytes: number
  readonly usedBytes: number
  readonly writesPerSecond: number
}

interface RuleSummary {
  readonly prefix?: string
  readonly quota?: { readonly bytes?: string; readonly writes_per_second?: string }
  readonly used_bytes?: string
}

const limit = 20
/** Each level costs a request. */
const maxSkippedLevels = 8

/** Skips levels that hold nothing but one folder, such as `/registry/`. */
export async function readSizes(
  server: Server,
  prefix: Bytes,
  order: SizeOrder,
  signal: AbortSignal,
): Promise<PrefixSizes> {
  for (let level = 0, current = prefix; ; level++) {
    const request = { prefix: toBase64(current), order, limit }
    const sizes = await server.call<PrefixSizes>('metastore/top/prefixes', request, signal)
    const [first, second] = sizes.children ?? []
    if (!first || first.is_key || second || level === maxSkippedLevels) return sizes
    current = fromBase64(first.prefix)
  }
}

export function readClients(
  server: Server,
  prefix: Bytes,
  order: ActivityOrder,
  signal: AbortSignal,
): Promise<ClientActivity> {
  return server.call('metastore/top/clients', { prefix: toBase64(prefix), order, limit }, signal)
}

/** Returns the quotas of the prefixes that the user may read. */
export async function readQuotas(server: Server): Promise<Quota[]> {
  const { rules = [] } = await server.call<{ rules?: RuleSummary[] }>('metastore/rules/list', {
    with_usage: true,
  })
  return rules.flatMap(({ prefix, quota, used_bytes }) =>
    quota === undefined
      ? []
      : {
          prefix: fromBase64(prefix),
          bytes: sum(quota.bytes),
          usedBytes: sum(used_bytes),
          writesPerSecond: sum(quota.writes_per_second),
        },
  )
}

/** Adds up 64-bit fields, which are omitted when 0. */
export function sum(...fields: readonly (string | undefined)[]): number {
  return fields.reduce((total, field = '0') => total + Number(field), 0)
}
