import { spaceProblemOfBytes } from '../../transfer/keys/prefix-rule.js'
import { type Bytes, prefixRange } from '../base/bytes.js'
import type { RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'

/**
 * Rejects a name that begins or ends with whitespace, unless keys start with it.
 * @param pastRevision Its keys count too.
 */
export async function rejectPastedSpace(
  server: Server,
  name: Bytes,
  signal: AbortSignal,
  pastRevision?: string,
): Promise<void> {
  const problem = spaceProblemOfBytes(name)
  if (problem === undefined) return
  for (const revision of new Set([undefined, pastRevision])) {
    const request = { ...prefixRange(name), revision, count_only: true }
    const { count = 0 } = await server.call<RangeResponse>('kv/range', request, signal)
    if (Number(count) > 0) return
  }
  throw new Error(`${problem}, and has no keys`)
}
