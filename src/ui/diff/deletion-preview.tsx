import { type Bytes, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import type { RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'
import { DiffView, type KeyDiff } from './diff-view.js'

const maxListedKeys = 100
/** No further page is read once the values reach this size. */
const maxListedBytes = 4 * 1024 * 1024
/** Small, because the size of the values is not known in advance. */
const pageKeys = 10

export interface DeletionPreviewProps {
  readonly folder: Bytes
  readonly revision: number
  /** The number of keys in the folder at that revision. */
  readonly count: number
}

/** The first keys of a folder that is about to be deleted, with their values. */
export function DeletionPreview({ folder, revision, count }: DeletionPreviewProps) {
  const { server } = useSurroundings()
  const { value: diffs, error } = useLoaded(
    () => readFirst(server, folder, revision),
    [folder, revision],
  )
  if (error !== undefined) return <p class="failure">{`No preview: ${error.message}.`}</p>
  return (
    <div class="preview">
      <DiffView label="Keys to delete" count={diffs?.length ?? 0} diffAt={(at) => diffs?.[at]} />
      {diffs !== undefined && count > diffs.length && (
        <p class="quiet">{`and ${formatCount(count - diffs.length)} more`}</p>
      )}
    </div>
  )
}

async function readFirst(server: Server, folder: Bytes, revision: number): Promise<KeyDiff[]> {
  const diffs: KeyDiff[] = []
  const request = { ...prefixRange(folder), revision, limit: pageKeys }
  for (let bytes = 0; diffs.length < maxListedKeys && bytes < maxListedBytes;) {
    const { kvs = [], more } = await server.call<RangeResponse>('kv/range', request)
    for (const kv of kvs) {
      const key = fromBase64(kv.key)
      const before = fromBase64(kv.value)
      diffs.push({ key, before, after: undefined })
      bytes += before.length
      request.key = toBase64(`${key}\0`)
    }
    if (!more) break
  }
  return diffs
}
