import type { Store } from '../../../store/index.js'

type RaftStatus = ReturnType<Store['getRaftStatus']>

const stateNames: Readonly<Partial<Record<RaftStatus['state'], string>>> = {
  leader: 'StateLeader',
  candidate: 'StateCandidate',
  'pre-candidate': 'StatePreCandidate',
}

/**
 * The body of `/debug/vars`. It omits etcd's `cmdline`, because the endpoint is unauthenticated,
 * and the variables of the Go runtime.
 */
export function debugVariables({
  nodeId,
  term,
  commit,
  leaderId,
  state,
  applied,
}: RaftStatus): object {
  const raftState = stateNames[state] ?? 'StateFollower'
  const id = nodeId.toString(16)
  const lead = leaderId.toString(16)
  return { 'raft.status': { id, term, commit, lead, raftState, applied } }
}
