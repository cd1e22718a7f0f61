import type { Bytes } from '../base/bytes.js'
import { Schemas } from './schemas.js'

/** Why a schema rejected a save, and what the user can do about it. */
export function Violation({ name, message }: { readonly name: Bytes; readonly message: string }) {
  return (
    <div class="save-notice">
      <p role="alert">
        <strong>Not saved:</strong> {message}
      </p>
      <p>
        If another key must change too, edit or create it, and choose <b>Save all</b>. This draft is
        kept meanwhile.
      </p>
      <Schemas keys={[name]} />
    </div>
  )
}

/** A save without a definite response. `isChecked` says that the key was unchanged afterwards. */
export function UnconfirmedSave({ isChecked }: { readonly isChecked: boolean }) {
  return (
    <p class="save-notice" role="status">
      <strong>{isChecked ? 'Not saved so far:' : 'Not confirmed:'}</strong>{' '}
      {isChecked ? 'the key is unchanged.' : 'the key could not be read since the save.'} Your draft
      is kept. Saving it again cannot apply it twice.
    </p>
  )
}
