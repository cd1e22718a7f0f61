import { useEffect, useState } from 'preact/hooks'
import type { EditorProps } from './editor.js'

type Editor = typeof import('./editor.js').Editor

/** Loads the editor on demand, because it dominates the bundle size. */
export function LazyEditor(props: EditorProps) {
  const [Loaded, setLoaded] = useState<Editor>()
  useEffect(() => {
    import('./editor.js').then(({ Editor }) => setLoaded(() => Editor))
  }, [])
  return Loaded === undefined ? <pre class="editor">{props.text}</pre> : <Loaded {...props} />
}
