import type { Raft } from '../../../src/consensus/raft/index.js'
import { RaftState } from '../../../src/consensus/raft/raft-state.js'

const cores = new WeakMap<Raft, RaftState>()

/** Returns a Raft core's internal state, captured by intercepting a status call. */
export function coreOf(raft: Raft): RaftState {
  const known = cores.get(raft)
  if (known !== undefined) return known
  const property = Object.getOwnPropertyDescriptor(RaftState.prototype, 'reportedRole')
  if (property?.get === undefined) throw new Error('the member reported no role')
  const { get } = property
  let core: RaftState | undefined
  Object.defineProperty(RaftState.prototype, 'reportedRole', {
    configurable: true,
    get(this: RaftState) {
      core = this
      return get.call(this)
    },
  })
  raft.status()
  Object.defineProperty(RaftState.prototype, 'reportedRole', property)
  if (core === undefined) throw new Error('the status has no role')
  cores.set(raft, core)
  return core
}
