import { invertedEffects } from '@codemirror/commands'
import {
  type EditorState,
  type Extension,
  StateEffect,
  StateField,
  type Transaction,
  type TransactionSpec,
} from '@codemirror/state'
import { splitMark } from '../../base/encoding/text-decoding.js'

/** What CodeMirror's document, a list of lines, does not hold. */
interface Layout {
  /** The byte order mark, or an empty string. */
  readonly mark: string
  /** The line end after each line but the last. */
  readonly ends: readonly string[]
  /** The most frequent line end, which new lines get. */
  readonly usualEnd: string
}

function split(text: string): { doc: string; layout: Layout } {
  const mark = text.length > 1 ? splitMark(text).mark : ''
  const ends: readonly string[] = text.match(/\r\n?|\n/g) ?? []
  const count = (kind: string) => ends.filter((end) => end === kind).length
  const usualEnd = ['\n', '\r\n', '\r'].reduce((a, b) => (count(b) > count(a) ? b : a))
  return { doc: text.slice(mark.length), layout: { mark, ends, usualEnd } }
}

const setLayout = StateEffect.define<Layout>()

const layoutField = StateField.define<Layout>({
  create: () => split('').layout,
  update: (layout, transaction) =>
    transaction.effects.findLast((effect) => effect.is(setLayout))?.value ??
    edited(layout, transaction),
})

function edited(layout: Layout, { changes, startState }: Transaction): Layout {
  const parts: (readonly string[])[] = []
  let kept = 0
  changes.iterChanges((from, to, _from, _to, inserted) => {
    const first = startState.doc.lineAt(from).number - 1
    const last = startState.doc.lineAt(to).number - 1
    if (last - first === inserted.lines - 1) return
    parts.push(layout.ends.slice(kept, first), Array(inserted.lines - 1).fill(layout.usualEnd))
    kept = last
  })
  if (parts.length === 0) return layout
  return { ...layout, ends: [...parts, layout.ends.slice(kept)].flat() }
}

/** The state config for editing `text` without changing its line ends or byte order mark. */
export function openText(text: string): { doc: string; extensions: Extension } {
  const { doc, layout } = split(text)
  const undoable = invertedEffects.of(({ docChanged, startState }) =>
    docChanged ? [setLayout.of(startState.field(layoutField))] : [],
  )
  return { doc, extensions: [layoutField.init(() => layout), undoable] }
}

export function replaceText(state: EditorState, text: string): TransactionSpec {
  const { doc, layout } = split(text)
  return { changes: { from: 0, to: state.doc.length, insert: doc }, effects: setLayout.of(layout) }
}

/** The document as it is stored. An empty one has no byte order mark. */
export function storedText(state: EditorState): string {
  if (state.doc.length === 0) return ''
  const { mark, ends } = state.field(layoutField)
  const lines = state.doc.toJSON().map((line, at) => {
    // A CR and the LF of an empty line after it would read as one line end.
    const wouldMerge = line === '' && ends[at - 1] === '\r' && ends[at] === '\n'
    return wouldMerge ? '\r\n' : line + (ends[at] ?? '')
  })
  return mark + lines.join('')
}
