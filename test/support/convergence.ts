import type { HashKVResponse, StatusResponse } from '../../src/wire/index.js'

/** The two Maintenance calls that reveal a member's state. */
export interface ObservedMember {
  status(): Promise<StatusResponse>
  hashKv(): Promise<HashKVResponse>
}

/** Waits, in real or simulated time, until `condition` holds. */
export type Wait = (description: string, condition: () => Promise<boolean>) => Promise<void>

/**
 * The barrier of the cluster tests. Waits until `members` are voters that follow the same leader,
 * which is one of them, have applied the same log, and have the same data. It may never be reached
 * while clients are writing.
 * @returns the leader's position in `members`
 * @throws Error with each member's last state if `wait` gives up
 */
export async function converged(members: readonly ObservedMember[], wait: Wait): Promise<number> {
  let views: readonly View[] = []
  const hasConverged = async () => {
    views = await Promise.all(members.map(viewOf))
    return (
      views.every(({ isSettled, state }) => isSettled && state === views[0]?.state) &&
      views.some(({ isLeader }) => isLeader)
    )
  }
  await wait('the members converge', hasConverged).catch((cause: unknown) => {
    const states = views.map(({ state }) => state).join('\n')
    throw new Error(`the members did not converge:\n${states}`, { cause })
  })
  return views.findIndex(({ isLeader }) => isLeader)
}

interface View {
  readonly isSettled: boolean
  readonly isLeader: boolean
  readonly state: string
}

async function viewOf(member: ObservedMember): Promise<View> {
  try {
    const { header, leader, raftTerm, raftIndex, raftAppliedIndex, isLearner } =
      await member.status()
    const data = await member.hashKv()
    return {
      isSettled: !isLearner && raftAppliedIndex === raftIndex,
      isLeader: leader === header?.memberId,
      state:
        `${isLearner ? 'learner' : 'voter'}, leader ${leader.toString(16)}, term ${raftTerm}, ` +
        `applied ${raftAppliedIndex} of ${raftIndex}, hash ${data.hash} at ${data.header?.revision}`,
    }
  } catch (error) {
    return { isSettled: false, isLeader: false, state: String(error) }
  }
}
