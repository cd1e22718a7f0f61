import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { type Bytes, bytesOf, shown } from '../base/bytes.js'
import { TextField } from '../history/text-field.js'

export interface OtherFolder {
  /** Undefined until the user has entered a name. */
  readonly name: Bytes | undefined
  readonly field: ComponentChildren
}

/** Asks for a second folder. The field starts with the parent of `folder`, so a sibling is one word away. */
export function useOtherFolder(folder: Bytes, label: string): OtherFolder {
  const parent = folder.slice(0, folder.slice(0, -1).lastIndexOf('/') + 1)
  // An escape in the field would be taken literally.
  const start = bytesOf(shown(parent)) === parent ? shown(parent) : ''
  const [text, setText] = useState(start)
  return {
    name: text === start || text === '' ? undefined : bytesOf(text),
    field: <TextField label={label} placeholder="full path" value={text} onChange={setText} />,
  }
}
