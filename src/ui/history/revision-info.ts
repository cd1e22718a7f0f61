import { type Bytes, toBase64 } from '../base/bytes.js'
import type { Server } from '../base/server.js'

/** Who made a revision, when and why. All but the number are absent if it was not recorded. */
export interface RevisionInfo {
  readonly revision?: string
  readonly time_ms?: string
  readonly author?: string
  /** The server omits it unless the user is root or authentication is off. */
  readonly address?: string
  readonly reason?: string
  readonly kind?: string
}

/** Returns the info of a key's last change, which outlives compaction. */
export async function readKeyInfo(server: Server, key: Bytes): Promise<RevisionInfo | undefined> {
  const { infos } = await server.call<{ infos?: RevisionInfo[] }>('metastore/history/info', {
    keys: [toBase64(key)],
  })
  return infos?.[0]
}
