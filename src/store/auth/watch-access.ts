import { anonymous, type Caller } from '../../base/caller.js'
import { permissionsForRange } from '../mvcc/index.js'
import type { ReplicatedState } from '../replicated-state.js'
import type { WatchAccess } from '../watch/watch-stream.js'

/**
 * The user's password may change while the stream is open, so every new watch revalidates the
 * caller. A running watch only requires that its user can still read the keys.
 */
export function watchAccessOf(state: ReplicatedState, caller: Caller): WatchAccess {
  return (keys, watch) => {
    const current =
      watch === 'running' ? { ...anonymous, user: caller.user } : (caller.refresh?.() ?? caller)
    state.keyValues.auth.require(current, ...permissionsForRange(keys))
  }
}
