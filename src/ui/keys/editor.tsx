import { insertNewline, isolateHistory } from '@codemirror/commands'
import { json } from '@codemirror/lang-json'
import { yaml } from '@codemirror/lang-yaml'
import { HighlightStyle, indentService, syntaxHighlighting } from '@codemirror/language'
import { unifiedMergeView } from '@codemirror/merge'
import { Compartment, EditorState, type Extension, Prec } from '@codemirror/state'
import { keymap } from '@codemirror/view'
import { tags } from '@lezer/highlight'
import { basicSetup, EditorView } from 'codemirror'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { takeFocusRequest } from '../base/focus.js'
import { bareText, type Language } from './format.js'
import { openText, replaceText, storedText } from './stored-text.js'

export interface EditorProps {
  readonly label: string
  readonly text: string
  readonly language: Language
  /** Undefined makes the editor read-only. */
  readonly onChange?: ((text: string) => void) | undefined
  /** The base text for a diff. */
  readonly original?: string | undefined
  /** The stored revision that `text` is based on. A text from another revision cannot be undone. */
  readonly baseRevision?: string
}

const colours = HighlightStyle.define([
  { tag: [tags.propertyName, tags.definition(tags.propertyName)], color: 'var(--code-name)' },
  { tag: [tags.string, tags.content], color: 'var(--code-text)' },
  { tag: [tags.number, tags.bool, tags.null, tags.atom], color: 'var(--code-number)' },
  { tag: tags.comment, color: 'var(--quiet)' },
])

const look = EditorView.theme({
  '&': { fontSize: '13px', color: 'var(--text)', backgroundColor: 'transparent' },
  '&.cm-focused': { outline: 'none' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-content': { padding: '12px 0', caretColor: 'var(--text)' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '.cm-gutters': { backgroundColor: 'transparent', color: 'var(--faint)', border: 'none' },
  '.cm-activeLine, .cm-activeLineGutter': { backgroundColor: 'transparent' },
  '&.cm-focused .cm-activeLine': { backgroundColor: 'var(--hover)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground':
    { backgroundColor: 'var(--selection)' },
  '&.cm-merge-b .cm-changedLine, .cm-inlineChangedLine': { backgroundColor: 'var(--added)' },
  '&.cm-merge-b .cm-changedText': { background: 'var(--added-text)' },
  '.cm-deletedChunk': { backgroundColor: 'var(--removed)' },
  '.cm-deletedChunk .cm-deletedText': { background: 'var(--removed-text)' },
  '.cm-panels': { backgroundColor: 'var(--card)', color: 'var(--text)' },
})

const languages = { json: [json()], yaml: [yaml()], text: [] }

/** Turns off automatic brackets and indentation, so that a value holds exactly what was typed. */
const asTyped = Prec.highest([
  EditorState.languageData.of(() => [{ closeBrackets: { brackets: [] } }]),
  indentService.of(() => null),
  keymap.of([{ key: 'Enter', run: insertNewline, shift: insertNewline }]),
])

const setup = new Compartment()
const mode = new Compartment()
const diff = new Compartment()

function modeOf({ label, language, onChange }: EditorProps): Extension {
  return [
    languages[language],
    EditorView.contentAttributes.of({ 'aria-label': label }),
    EditorState.readOnly.of(onChange === undefined),
  ]
}

function diffAgainst(original: string | undefined): Extension {
  if (original === undefined) return []
  return unifiedMergeView({
    original: bareText(original),
    mergeControls: false,
    gutter: true,
    collapseUnchanged: { margin: 3, minSize: 6 },
  })
}

/** CodeMirror has no command for this, but drops the state of an extension that is removed. */
function clearUndoHistory(editor: EditorView): void {
  editor.dispatch({ effects: setup.reconfigure([]) })
  editor.dispatch({ effects: setup.reconfigure(basicSetup) })
}

/**
 * A syntax-highlighting editor and diff viewer. It uses layout effects, because a deferred effect
 * could run after the next keystroke and overwrite it with an outdated `text`.
 */
export function Editor(props: EditorProps) {
  const { label, text, language, onChange, original, baseRevision } = props
  const place = useRef<HTMLDivElement>(null)
  const view = useRef<EditorView | undefined>(undefined)
  const change = useRef(onChange)
  change.current = onChange
  /** The text that the view holds. */
  const held = useRef(text)
  const heldRevision = useRef(baseRevision)
  useLayoutEffect(() => {
    const { current } = place
    if (current === null) return undefined
    // In a shadow root the editor uses constructed style sheets, which the CSP allows.
    const root = current.attachShadow({ mode: 'open' })
    const { doc, extensions } = openText(text)
    const editor = new EditorView({
      root,
      parent: root,
      doc,
      extensions: [
        extensions,
        asTyped,
        setup.of(basicSetup),
        look,
        syntaxHighlighting(colours),
        EditorView.lineWrapping,
        mode.of([]),
        diff.of([]),
        EditorView.updateListener.of(({ docChanged, state }) => {
          const typed = docChanged ? storedText(state) : held.current
          if (typed === held.current) return
          held.current = typed
          change.current?.(typed)
        }),
      ],
    })
    view.current = editor
    if (takeFocusRequest()) editor.focus()
    return () => editor.destroy()
  }, [])
  useLayoutEffect(() => {
    view.current?.dispatch({ effects: mode.reconfigure(modeOf(props)) })
  }, [label, language, onChange === undefined])
  useLayoutEffect(() => {
    const editor = view.current
    const isRebased = heldRevision.current !== baseRevision
    heldRevision.current = baseRevision
    if (editor === undefined || held.current === text) return
    held.current = text
    editor.dispatch(replaceText(editor.state, text), { annotations: isolateHistory.of('full') })
    if (isRebased) clearUndoHistory(editor)
  }, [text, baseRevision])
  useLayoutEffect(() => {
    // The merge view reads its original only when it is added.
    view.current?.dispatch({ effects: diff.reconfigure([]) })
    view.current?.dispatch({ effects: diff.reconfigure(diffAgainst(original)) })
  }, [original, onChange === undefined && original !== undefined && text])
  return <div ref={place} class="editor" />
}
