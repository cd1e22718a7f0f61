import { type Bytes, excerpt, prefixRange } from '../base/bytes.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import type { Header, RangeResponse } from '../base/messages.js'
import type { Server } from '../base/server.js'
import { DeletionPreview } from '../diff/deletion-preview.js'
import { rollBack } from '../history/rollback-store.js'
import { describeOutcome } from '../history/rollback-text.js'

/** Deletes a folder after a preview. Hidden for any other prefix, which could match its neighbors. */
export function DeleteFolder({ folder }: { readonly folder: Bytes }) {
  const { server, mayEdit, tell, confirm } = useSurroundings()
  if (!mayEdit || !folder.endsWith('/')) return null
  const name = excerpt(folder, 200)
  const run = async () => {
    const request = { ...prefixRange(folder), count_only: true }
    const preview = await server.call<RangeResponse>('kv/range', request)
    if (preview.count === undefined) return tell(`${name} has no keys.`)
    const keys = formatCounted(Number(preview.count), 'key')
    let reason = ''
    const isConfirmed = await confirm({
      title: `Delete folder ${name}?`,
      consequence: `This deletes ${keys} in the folder and its subfolders.`,
      details: (
        <>
          <DeletionPreview
            folder={folder}
            revision={Number(preview.header.revision)}
            count={Number(preview.count)}
          />
          <label>
            Reason (optional)
            <input
              onInput={({ currentTarget }) => {
                reason = currentTarget.value.trim()
              }}
            />
          </label>
        </>
      ),
      action: `Delete ${keys}`,
    })
    if (!isConfirmed) return
    const revision = await deleteUnchanged(server.withReason(reason), folder, preview.header)
    tell(`Deleted ${name}.`, () =>
      restore(server, folder, revision).then(tell, (error: Error) =>
        tell(`Undo failed: ${error.message}.`),
      ),
    )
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

/** Re-creates the keys that `revision` deleted. Returns the outcome as a message. */
async function restore(server: Server, folder: Bytes, revision: string): Promise<string> {
  const target = String(Number(revision) - 1)
  const rollback = { scope: { name: folder, isKey: false }, target, seenRevision: revision }
  try {
    return describeOutcome(rollback, await rollBack(server, rollback))
  } catch {
    // A rollback takes more keys than an undo, but fails if the folder has changed since.
    const { undoDeletion } = await import('../history/undo-store.js')
    return undoDeletion(server, Number(revision))
  }
}

interface DeletionResponse {
  readonly header: Header
  readonly succeeded?: boolean
  readonly responses?: readonly { readonly response_delete_range: { readonly deleted?: string } }[]
}

/** Returns the new revision. Fails if a key was added or modified after `seen`. */
async function deleteUnchanged(server: Server, folder: Bytes, seen: Header): Promise<string> {
  const range = prefixRange(folder)
  const { header, succeeded, responses } = await server.call<DeletionResponse>('kv/txn', {
    compare: [{ ...range, target: 'MOD', result: 'LESS', mod_revision: Number(seen.revision) + 1 }],
    success: [{ request_delete_range: range }],
  })
  if (!succeeded) throw new Error('the folder changed after the preview, so nothing was deleted')
  // The revision would be somebody else's, which Undo must not reverse.
  if (responses?.[0]?.response_delete_range.deleted === undefined) {
    throw new Error('its keys were already deleted')
  }
  return String(header.revision)
}
