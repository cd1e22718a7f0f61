import { createHash } from 'node:crypto'
import { Command, Reader } from '../../wire/index.js'
import type { ArchivedEntry } from '../format/index.js'

/** Field 15 of `Command`, length-delimited. */
const grantTokenTag = (15 << 3) | 2

/**
 * A login's entry holds its token, with which a reader of the archive could act as that user. Tokens
 * are not part of the state, so a digest can stand in. It is the same on every member.
 */
export function maskToken(entry: ArchivedEntry): ArchivedEntry {
  if (!isLogin(entry.data)) return entry
  const command = Command.decode(Buffer.from(entry.data))
  const { user = '', tokenPrefix: secret = '', notAfterMs } = command.grantToken ?? {}
  const tokenPrefix = createHash('sha256').update(secret).digest('hex').slice(0, 16)
  return {
    ...entry,
    data: Command.encode({ ...command, grantToken: { user, tokenPrefix, notAfterMs } }),
  }
}

/** Much cheaper than decoding every command. */
function isLogin(data: Uint8Array): boolean {
  const reader = new Reader(data)
  while (reader.more()) {
    const tag = reader.tag()
    if (tag === grantTokenTag) return true
    reader.skip(tag)
  }
  return false
}
