import { type Bytes, excerpt, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import type { RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'
import { More, maxListedItems } from '../lists/more.js'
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
      <More
        label="All keys to delete"
        first={diffs ?? []}
        count={diffs === undefined ? 0 : count}
        loadAll={() => readNames(server, folder, revision)}
        render={(key) => <span class="mono">{excerpt(key, 200)}</span>}
      >
        <DiffView label="Keys to delete" count={diffs?.length ?? 0} diffAt={(at) => diffs?.[at]} />
      </More>
    </div>
  )
}

async function readNames(server: Server, folder: Bytes, revision: number): Promise<Bytes[]> {
  const request = { ...prefixRange(folder), revision, limit: maxListedItems, keys_only: true }
  const { kvs = [] } = await server.call<RangeResponse>('kv/range', request)
  return kvs.map(({ key }) => fromBase64(key))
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
