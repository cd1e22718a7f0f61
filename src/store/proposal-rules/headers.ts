import type { Caller } from '../../base/caller.js'
import { CommandHeader } from '../../wire/index.js'

/** Header for internal commands, which bypass authorization. */
export const internalHeader = CommandHeader.create({ allRights: true })
const topicServiceHeader = CommandHeader.create({ allRights: true, keepsTopics: true })
const bookkeepingHeader = CommandHeader.create({ allRights: true, bypassesPrefixQuotas: true })

/** The header for a caller that bypasses authorization. */
export function trustedHeaderOf(caller: Caller): CommandHeader {
  if (caller.bypassesPrefixQuotas === true) return bookkeepingHeader
  return caller.keepsTopics === true ? topicServiceHeader : internalHeader
}
