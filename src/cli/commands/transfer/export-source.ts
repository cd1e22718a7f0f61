import { pointOf, revisionOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { withStore } from '../client-flags.js'
import type { RangeStore } from '../stored-entries.js'

/** What an export reads: a cluster, or with `--from` a replayed archive. */
export interface ExportSource {
  readonly store: RangeStore
  /** The revision to read, or 0 for the latest. */
  readonly at: number
  /** If present, stop signals abort it instead of ending the process. */
  readonly signal?: AbortSignal
}

export async function withExportSource<T>(
  command: Subcommand<'export'>,
  process: CommandProcess,
  work: (source: ExportSource) => Promise<T>,
): Promise<T> {
  const point = pointOf(command, 'at')
  if (command.flags.from !== undefined) {
    const { withArchivedKeys } = await import('../archive/archived-keys.js')
    return withArchivedKeys(command, point, process, work)
  }
  return withStore(command, process, async (store) =>
    work({ store, at: await revisionOf(store, point) }),
  )
}
