import { type ChangeMembers, PublishMember } from '../../../wire/index.js'
import type { Engine } from '../../engine/engine.js'
import { readTable } from '../rows/row-reader.js'
import { memberRow, removedMemberPrefix, removedMemberRow } from '../rows/rows.js'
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

/** The last record of each removed member. It is blank if a release before 0.11.0 applied the removal. */
export async function readRemovedMembers(engine: Pick<Engine, 'view'>): Promise<PublishMember[]> {
  const view = engine.view()
  try {
    return await readTable(view, removedMemberPrefix, ({ value }) => PublishMember.decode(value))
  } finally {
    view.close()
  }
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
  for (const { memberId, name = '', peerUrls, removed, replacedId } of members) {
    if (removed) {
      const last = stage.get(memberRow(memberId)) ?? stage.get(removedMemberRow(memberId))
      const given = PublishMember.encode(PublishMember.create({ name, peerUrls }))
      stage.delete(memberRow(memberId))
      stage.set(removedMemberRow(memberId), last?.length ? last : given)
    } else {
      const record = recordedMember(stage, memberId) ?? PublishMember.create({ memberId })
      stage.set(memberRow(memberId), PublishMember.encode({ ...record, peerUrls, replacedId }))
    }
  }
}
