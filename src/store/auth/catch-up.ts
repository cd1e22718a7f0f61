// Any member, the leader too, may have yet to apply an acknowledged change to users and roles.
import type { RaftNode } from '../../consensus/driver/index.js'
import { refreshed } from '../proposer.js'
import type { CallerOptions, CallOptions } from '../store.js'

type Node = Pick<RaftNode, 'status' | 'readIndex'>

/** How long a request that needs no quorum waits for this member to catch up. */
const briefCatchUpMs = 1000

/** Never rejects, and does not wait if there is no leader. */
export async function catchUpBriefly(node: Node, signal: CallOptions['signal']): Promise<void> {
  if (node.status().leaderId === 0n) return
  await node.readIndex({ signal, timeoutMs: briefCatchUpMs }).catch(() => {})
}

/** See `AuthService.authorize`. */
export function authorize<Result>(
  node: Node,
  options: CallerOptions,
  check: (options: CallerOptions) => Result,
): Result | Promise<Result> {
  try {
    return check(options)
  } catch {
    // Catching up may also reveal that the token is revoked.
    const checkAgain = () => check({ ...options, caller: refreshed(options.caller) })
    return catchUpBriefly(node, options.signal).then(checkAgain)
  }
}
