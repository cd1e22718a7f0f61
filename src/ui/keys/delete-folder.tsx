import { type Bytes, excerpt, fromBase64, prefixRange } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import type { Header, RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'
import { rollBack } from '../history/rollback-store.js'
import { describeFailedUndo, describeOutcome } from '../history/rollback-text.js'

const maxListedKeys = 100

/** Deletes a folder after a preview. Hidden for any other prefix, which could match its neighbors. */
export function DeleteFolder({ folder }: { readonly folder: Bytes }) {
  const { server, mayEdit, tell, confirm } = useSurroundings()
  if (!mayEdit || !folder.endsWith('/')) return null
  const name = excerpt(folder, 200)
  const undo = async (revision: string) => {
    const target = String(Number(revision) - 1)
    const rollback = { scope: { name: folder, isKey: false }, target, seenRevision: revision }
    try {
      tell(describeOutcome(rollback, await rollBack(server, rollback)))
    } catch (error) {
      tell(describeFailedUndo(rollback, error as Error))
    }
  }
  const run = async () => {
    const request = { ...prefixRange(folder), keys_only: true, limit: maxListedKeys }
    const preview = await server.call<RangeResponse>('kv/range', request)
    if (preview.count === undefined) return tell(`${name} has no keys.`)
    const keys = formatCounted(Number(preview.count), 'key')
    let reason = ''
    const isConfirmed = await confirm({
      title: `Delete folder ${name}?`,
      consequence: `This deletes ${keys} in the folder and its subfolders.`,
      details: (
        <Preview
          {...preview}
          onReason={(text) => {
            reason = text.trim()
          }}
        />
      ),
      action: `Delete ${keys}`,
    })
    if (!isConfirmed) return
    const revision = await deleteUnchanged(server.withReason(reason), folder, preview.header)
    tell(`Deleted ${name}.`, () => undo(revision))
  }
  return (
    <button
      type="button"
      class="danger"
      title={`Delete ${name}`}
      onClick={() => run().catch((error: Error) => tell(`Delete failed: ${error.message}.`))}
    >
      Delete folder…
    </button>
  )
}

function Preview({ kvs = [], count, onReason }: RangeResponse & { onReason(text: string): void }) {
  const others = Number(count) - kvs.length
  return (
    <>
      <ul class="mono key-preview" aria-label="Keys to delete">
        {kvs.map(({ key }) => (
          <li key={key}>{excerpt(fromBase64(key), 200)}</li>
        ))}
        {others > 0 && <li class="quiet">{`and ${formatCount(others)} more`}</li>}
      </ul>
      <label>
        Reason (optional)
        <input onInput={({ currentTarget }) => onReason(currentTarget.value)} />
      </label>
    </>
  )
}

/** Returns the new revision. Fails if a key was added or modified after `seen`. */
async function deleteUnchanged(server: Server, folder: Bytes, seen: Header): Promise<string> {
  const range = prefixRange(folder)
  const { header, succeeded } = await server.call<{ header: Header; succeeded?: boolean }>(
    'kv/txn',
    {
      compare: [
        { ...range, target: 'MOD', result: 'LESS', mod_revision: Number(seen.revision) + 1 },
      ],
      success: [{ request_delete_range: range }],
    },
  )
  if (!succeeded) throw new Error('the folder changed after the preview, so nothing was deleted')
  return String(header.revision)
}
