import { useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { requestFocusAt } from '../base/focus.js'
import { useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { readKey } from './key-store.js'

/** Asks for a name that is not taken, and opens its empty editor. */
export function NewKey({ folder, onClose }: { readonly folder: Bytes; onClose(): void }) {
  const { server } = useSurroundings()
  const start = shown(folder)
  const [text, setText] = useState(start)
  const [taken, setTaken] = useState<Bytes>()
  // The folder's name can have bytes that are shown as escapes.
  const name = text.startsWith(start) ? folder + bytesOf(text.slice(start.length)) : bytesOf(text)
  const submit = async (form: HTMLFormElement) => {
    // The key's page explains a failed read.
    const stored = await readKey(server, name).catch(() => undefined)
    if (!form.isConnected) return
    if (stored !== undefined && stored.modRevision !== '0') return setTaken(name)
    closeDialog({ currentTarget: form })
    requestFocusAt(linkToKey(name))
    location.hash = linkToKey(name)
  }
  return (
    <Dialog title="New key" onClose={onClose}>
      <form
        onSubmit={(event) => {
          event.preventDefault()
          submit(event.currentTarget)
        }}
      >
        <label>
          Key name
          <input
            required
            class="mono"
            spellcheck={false}
            autocapitalize="off"
            value={text}
            onInput={({ currentTarget }) => setText(currentTarget.value)}
          />
        </label>
        {taken === name && (
          <p role="alert">
            A key with this name already exists.{' '}
            <a href={linkToKey(name)} onClick={closeDialog}>
              Open it
            </a>
          </p>
        )}
        <div class="actions">
          <button type="button" onClick={closeDialog}>
            Cancel
          </button>
          <button type="submit" class="main">
            Continue
          </button>
        </div>
      </form>
    </Dialog>
  )
}
