import { fromByteString } from '../../../base/encoding/bytes.js'
import { hasCode } from '../../../base/errors/errors.js'
import { callHistory, isOneKey, type RemoteStore } from '../../../client/index.js'
import { entryOf, type RangeStore, readPrefix } from '../../../client/stored-entries.js'
import {
  type ByteString,
  fromText,
  type StoredEntry,
  type StoredPage,
} from '../../../transfer/index.js'
import { HistoryService } from '../../../wire/generated/services.js'
import { pointOf, revisionOf } from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { suggestBackup } from '../history/backup-advice.js'
import { withStore } from '../shared/client-flags.js'
import type { ExportContent, Keys } from './export-content.js'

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
    const { withArchivedKeys } = await import('../backup/archived-keys.js')
    return withArchivedKeys(command, point, process, work)
  }
  return withStore(command, process, async (store) => {
    try {
      return await work({ store, at: await revisionOf(store, point) })
    } catch (error) {
      if (point === undefined || !hasCode(error, 'compacted')) throw error
      const detailed =
        'revision' in point ? await compactionError(store, point.revision) : undefined
      const [name = ''] = command.operands
      const isKey = command.flags.format === 'raw'
      return suggestBackup(detailed ?? error, { point, name, isKey, onlyReads: true })
    }
  })
}

/** Unlike etcd's error, that of the History service names the oldest available revision. */
function compactionError(store: RemoteStore, revision: number): Promise<unknown> {
  return callHistory({ rpc: store }, HistoryService.revision, { revision }, {}).then(
    () => undefined,
    (error: unknown) => (hasCode(error, 'compacted') ? error : undefined),
  )
}

export async function readKey({ store, at }: ExportSource, key: ByteString): Promise<StoredPage> {
  const { kvs, header } = await store.range({ key: fromByteString(key), revision: at })
  return { entries: kvs.map(entryOf), revision: at || (header?.revision ?? 0) }
}

/** Reads all of the export's prefixes at one revision. */
export async function readKeys(from: ExportSource, source: ExportContent): Promise<Keys> {
  const { store, at } = from
  const name = source.possibleKey
  if (name && (source.isSingleKey || (await isOneKey(store, Buffer.from(name), [at])))) {
    const key = fromText(name)
    const { entries, revision } = await readKey(from, key)
    return { layers: [entries], revision, key }
  }
  const layers: StoredEntry[][] = []
  let revision = at
  for (const prefix of source.prefixes) {
    const pages: (readonly StoredEntry[])[] = []
    for await (const page of readPrefix(store, prefix, revision)) {
      pages.push(page.entries)
      revision = page.revision
    }
    layers.push(pages.flat())
  }
  return { layers, revision }
}
