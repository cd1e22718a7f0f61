import type { RevisionAt } from '../../archive/format/index.js'
import { program } from '../../base/caller.js'
import { hasCode } from '../../base/errors/errors.js'
import type { ReplicatedStore } from '../../store/index.js'

export function revisionAtOf(store: ReplicatedStore, signal: AbortSignal): RevisionAt {
  return (timeMs) =>
    store.history.resolve({ timeMs }, { signal, caller: program }).then(
      ({ revision }) => revision,
      (error: unknown) => {
        if (hasCode(error, 'compacted', 'time-not-recorded')) return 0
        throw error
      },
    )
}
