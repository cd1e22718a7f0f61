import { shownLines } from '../base/bytes.js'
import { languageOf } from '../keys/format.js'
import { LazyEditor } from '../keys/lazy-editor.js'
import { differOnlyInWhitespace, markWhitespaceInLines } from './whitespace.js'

export interface TextDiffProps {
  readonly label: string
  readonly before: string
  readonly after: string
  /** Prepares a text for display. It is not used where it could hide the only difference. */
  readonly format: (text: string) => string
}

/** A read-only diff of two texts, which makes whitespace visible if nothing else differs. */
export function TextDiff({ label, before, after, format }: TextDiffProps) {
  const isMarked = differOnlyInWhitespace(before, after)
  const display = isMarked ? (text: string) => shownLines(markWhitespaceInLines(text)) : format
  return (
    <>
      {isMarked && <p class="quiet diff-note">Only whitespace or line ends differ.</p>}
      <LazyEditor
        label={label}
        text={display(after)}
        original={display(before)}
        language={isMarked ? 'text' : languageOf(after || before)}
      />
    </>
  )
}
