import { PublishMember } from '../../wire/index.js'
import type { Engine } from '../engine/index.js'
import { recordedMember } from '../mvcc/index.js'

/** No member has this ID. */
export const ancestryRecordId = 2n ** 64n - 2n

/**
 * Like the bootstrap record, the ancestry is a member row.
 * It is in the client URLs, which a later command can replace.
 */
export function ancestryCommand(ancestry: string): PublishMember {
  return PublishMember.create({ memberId: ancestryRecordId, clientUrls: [ancestry] })
}

/** The store does not interpret the text. Empty if none is recorded. */
export function recordedAncestry(engine: Pick<Engine, 'get'>): string {
  return recordedMember(engine, ancestryRecordId)?.clientUrls[0] ?? ''
}
