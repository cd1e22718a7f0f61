import { type Bytes, bytesOf, excerpt, textOf } from '../base/bytes.js'
import { closeDialog, Dialog } from '../base/dialog.js'
import { formatCounted } from '../base/format.js'
import { useSurroundings } from '../base/hooks.js'
import { KeyName } from '../base/key-name.js'
import { linkToKey } from '../base/route.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { overwriteLabel, PreviewForm } from '../history/preview-form.js'
import { usePreview } from '../history/use-preview.js'
import { type Draft, useDrafts } from './drafts.js'
import { absent, readKeys, type Versions, type Write } from './key-store.js'
import { Schemas } from './schemas.js'
import { questionAbout } from './syntax.js'

const words = { impossible: 'Cannot save', running: 'Saving…', failed: 'Save failed' }

interface DraftsPreview {
  readonly writes: readonly Write[]
  readonly changes: readonly KeyDiff[]
  readonly skipped: readonly Bytes[]
  readonly leased: ReadonlySet<Bytes>
  readonly warnings: readonly string[]
}

export interface DraftsDialogProps {
  readonly onSaved: (saved: Versions) => void
  readonly onClose: () => void
}

/** Lists the drafts, and saves all of them in one revision. */
export function DraftsDialog({ onSaved, onClose }: DraftsDialogProps) {
  const { mayEdit } = useSurroundings()
  const drafts = useDrafts()
  const keys = [...drafts.all.keys()].sort()
  const previewed = usePreview(drafts.all, previewDrafts)
  const { preview } = previewed
  const hasConflicts = preview?.changes.some(({ isConflict }) => isConflict) ?? false
  const reasons = new Set(keys.map((key) => drafts.reasonOf(key).trim()))
  const reason = [...reasons].filter((text) => text !== '').join('; ')
  const apply = ({ writes }: DraftsPreview, writer: Server) =>
    drafts.whileSaving(keys, async () => {
      const saved = await drafts.save(writer, writes)
      if (saved === undefined) {
        throw new Error('a key changed after the preview, so nothing was written')
      }
      onSaved(saved)
    })
  const summary = mayEdit
    ? 'All drafts are saved in one revision, or none is.'
    : 'Enable editing to save these drafts.'
  return (
    <Dialog title="Drafts" onClose={onClose}>
      <PreviewForm
        words={words}
        previewed={previewed}
        fields={<DraftList keys={keys} onDiscard={(key) => drafts.discard(key)} />}
        summary={keys.length === 0 ? 'No drafts are left.' : summary}
        warnings={preview?.warnings ?? []}
        action={`Save ${formatCounted(keys.length, 'key')}`}
        confirmation={hasConflicts ? overwriteLabel : undefined}
        isReadOnly={!mayEdit}
        defaultReason={reason}
        isLeased={(key) => preview?.leased.has(key) ?? false}
        schemas={<Schemas keys={keys} />}
        apply={apply}
      >
        {reason !== '' && <p class="quiet">{`Reason, unless you enter another: ${reason}`}</p>}
      </PreviewForm>
    </Dialog>
  )
}

function DraftList(props: { readonly keys: readonly Bytes[]; onDiscard(key: Bytes): void }) {
  return (
    <ul class="draft-list">
      {props.keys.map((key) => (
        <li key={key}>
          <a class="mono" href={linkToKey(key)} onClick={closeDialog}>
            <KeyName name={key} />
          </a>
          <button
            type="button"
            class="link"
            aria-label={`Discard the draft of ${excerpt(key, 200)}`}
            onClick={() => props.onDiscard(key)}
          >
            Discard
          </button>
        </li>
      ))}
    </ul>
  )
}

async function previewDrafts(
  server: Server,
  drafts: ReadonlyMap<Bytes, Draft>,
): Promise<DraftsPreview> {
  const stored = await readKeys(server, [...drafts.keys()])
  const writes: Write[] = []
  const changes: KeyDiff[] = []
  const leased = new Set<Bytes>()
  const warnings: string[] = []
  for (const [key, { text, seen }] of [...drafts].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const latest = stored.get(key) ?? absent
    const value = bytesOf(text)
    const before = latest.modRevision === '0' ? undefined : latest.value
    const isConflict = latest.modRevision !== seen.modRevision
    writes.push({ key, value, seen: latest, formerLease: seen.lease })
    changes.push({ key, before, after: value, isConflict })
    if ((before === undefined ? seen : latest).lease !== '0') leased.add(key)
    const name = excerpt(key, 200)
    if (isConflict) warnings.push(`Conflict: ${name} has changed since you started editing.`)
    const question = questionAbout(textOf(before ?? seen.value) ?? '', text)
    if (question !== undefined) warnings.push(`${name}: ${question.consequence}`)
  }
  return { writes, changes, skipped: [], leased, warnings }
}
