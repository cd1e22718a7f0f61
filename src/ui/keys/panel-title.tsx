import { type Bytes, shown } from '../base/bytes.js'
import { Icon } from '../base/icon.js'

/** The name of a key or folder, and on a phone the way back to the tree. */
export function PanelTitle({ name }: { readonly name: Bytes }) {
  return (
    <>
      <a class="back" href="#/keys" aria-label="Back to all keys">
        <Icon name="left" />
      </a>
      <h1 class="mono">{withBreaks(shown(name))}</h1>
    </>
  )
}

/** Lets long names wrap after slashes. */
function withBreaks(name: string) {
  return name.split(/(?<=\/)/).flatMap((part) => [part, <wbr key={part} />])
}
