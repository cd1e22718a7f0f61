// 0.11.0 sends no error fields. The three that have no safe default are recovered from its texts, which can no
// longer change. Delete this file when `oldestPeerVersion` passes 0.11.0.

import type { ErrorFields } from './error-fields.js'

/** For an error that arrived without fields. */
export function fieldsInOldText(message: string): ErrorFields | undefined {
  // Otherwise, an empty member that was removed would keep running with its old identity.
  if (message === 'another member has this address, and the caller was removed')
    return { isCallerRemoved: true }
  // Otherwise, an append would not wait for earlier ones that are still arriving.
  const gap = /is out of order: expected (\d+)$/.exec(message)
  if (gap) return { expectedSequence: Number(gap[1]) }
  // Otherwise, `compact` would report that no earlier history is left.
  const found = /a recovery skipped revision \d+: the history continues from (\d+) at (\d+)$/.exec(
    message,
  )
  return found ? { skipped: { last: Number(found[1]), next: Number(found[2]) } } : undefined
}
