// Shows a fleet's stable revision and its trial. All text in a record is untrusted.

import { escapeControls, excerpt } from '../../base/encoding/quoting.js'
import { type Fleet, summarizeRollout } from '../../settings/fleet/index.js'

export function RolloutLine({ fleet }: { readonly fleet: Fleet }) {
  const { prefixes, standing, trial, text } = summarizeRollout(fleet)
  // The notice of a halt has the reason.
  const reason = standing === 'halted' ? undefined : trial?.reason
  return (
    <p>
      {'Rollout of '}
      <bdi class="mono">{prefixes.map((each) => excerpt(each)).join(', ')}</bdi>
      {`: ${text}`}
      {reason !== undefined && (
        <>
          {'. Failure: '}
          <bdi>{escapeControls(reason)}</bdi>
        </>
      )}
    </p>
  )
}
