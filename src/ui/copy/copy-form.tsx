import type { ComponentChildren } from 'preact'
import type { CopyRequest } from '../../transfer/index.js'
import { excerpt } from '../base/bytes.js'
import { formatCount } from '../base/format.js'
import type { Server } from '../base/server.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { PreviewForm, type PreviewFormProps } from '../history/preview-form.js'
import { describeCounts } from '../history/rollback-text.js'
import { usePreview } from '../history/use-preview.js'
import { applyCopy, type CopyPreview, previewCopy } from './copy-store.js'

export interface CopyFormProps extends Pick<PreviewFormProps<CopyPreview>, 'words'> {
  /** Undefined until the user has entered a destination. A new object starts a new preview. */
  readonly request: CopyRequest | undefined
  readonly fields: ComponentChildren
  /** The label of the checkbox that accepts the plan's risk. */
  readonly confirmation: string
  readonly describeAction: (changes: readonly KeyDiff[]) => string
  readonly onDone: (preview: CopyPreview, revision: number) => void
}

/** The body of the copy and rename dialogs. */
export function CopyForm(props: CopyFormProps) {
  const { request, words, fields, confirmation, describeAction, onDone } = props
  const previewed = usePreview(request, previewCopy)
  const { preview } = previewed
  const risk = preview?.plan.risk
  const warnings = (preview?.plan.warnings ?? []).concat(risk ?? [])
  const waiting = request === undefined ? 'Enter a folder.' : 'Comparing…'
  const apply = async (shown: CopyPreview, writer: Server) =>
    onDone(shown, await applyCopy(writer, shown.plan, shown.plan.risk !== undefined))
  return (
    <PreviewForm
      words={words}
      previewed={previewed}
      fields={fields}
      summary={preview === undefined ? waiting : describePreview(preview)}
      warnings={warnings.map((warning) => `Warning: ${warning}.`)}
      action={describeAction(preview?.changes ?? [])}
      confirmation={risk === undefined ? undefined : confirmation}
      apply={apply}
    />
  )
}

function describePreview({ changes, plan }: CopyPreview): string {
  const title = `${excerpt(plan.source, 200)} to ${excerpt(plan.destination, 200)}`
  return `${title}: ${describeCounts(changes)} · ${formatCount(plan.unchanged)} unchanged`
}
