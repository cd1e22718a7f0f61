import { type ChangeMembers, PublishMember } from '../../../wire/index.js'
import type { Engine } from '../../engine/engine.js'
import { memberRow, removedMemberRow } from '../rows/rows.js'
import type { Stage } from '../writes/stage.js'

/**
 * The member's locally applied record. Undefined for an initial member that has not published yet.
 * An added member has no name or version until it starts.
 */
export function recordedMember(
  engine: Pick<Engine, 'get'>,
  memberId: bigint,
): PublishMember | undefined {
  const row = engine.get(memberRow(memberId))
  return row === undefined ? undefined : PublishMember.decode(row)
}

/** Whether the ID belongs to a removed member. */
export function isRemovedMember(engine: Pick<Engine, 'get'>, memberId: bigint): boolean {
  return engine.get(removedMemberRow(memberId)) !== undefined
}

/**
 * Ignores removed members and keeps the recorded peer URLs, which only {@link recordMembership} can
 * change.
 */
export function recordAttributes(stage: Stage, published: PublishMember): void {
  const { memberId } = published
  if (isRemovedMember(stage, memberId)) return
  const { peerUrls, replacedId } = recordedMember(stage, memberId) ?? published
  stage.set(memberRow(memberId), PublishMember.encode({ ...published, peerUrls, replacedId }))
}

export function recordMembership(stage: Stage, { members }: ChangeMembers): void {
  for (const { memberId, peerUrls, removed, replacedId } of members) {
    if (removed) {
      stage.delete(memberRow(memberId))
      stage.set(removedMemberRow(memberId), Buffer.alloc(0))
    } else {
      const record = recordedMember(stage, memberId) ?? PublishMember.create({ memberId })
      stage.set(memberRow(memberId), PublishMember.encode({ ...record, peerUrls, replacedId }))
    }
  }
}
