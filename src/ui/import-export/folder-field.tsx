import { type Bytes, bytesOf, shown } from '../base/bytes.js'

export interface FolderFieldProps {
  /** The open folder, which the field starts with. */
  readonly folder: Bytes
  /** Undefined until the user edits the field. */
  readonly edited: string | undefined
  readonly placeholder: string
  readonly onEdit: (text: string) => void
}

export function FolderField({ folder, edited, placeholder, onEdit }: FolderFieldProps) {
  return (
    <label>
      Folder or prefix
      <input
        class="mono"
        placeholder={placeholder}
        spellcheck={false}
        autocapitalize="off"
        value={edited ?? shown(folder)}
        onInput={({ currentTarget }) => onEdit(currentTarget.value)}
      />
    </label>
  )
}

/** An unedited folder name keeps its bytes, which may not be text. */
export function prefixOf(folder: Bytes, edited: string | undefined): Bytes {
  return edited === undefined ? folder : bytesOf(edited)
}
