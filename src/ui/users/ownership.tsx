import { escapeControls } from '../../base/encoding/quoting.js'
import { shown } from '../base/bytes.js'
import type { ListedUser } from './user-list.js'

/** What a user owns, and who else controls its login. */
export function Ownership({ user }: { readonly user: ListedUser }) {
  const { owned, ownerPrefix, issuer } = user
  return (
    <>
      {owned.map((prefix) => (
        <Fact key={prefix} label="owns" value={shown(prefix)} />
      ))}
      {issuer !== undefined && (
        <Fact label="logs in with tokens of" value={escapeControls(issuer)} />
      )}
      {ownerPrefix !== undefined && (
        <Fact label="login set by the owners of" value={shown(ownerPrefix)} />
      )}
    </>
  )
}

function Fact({ label, value }: { readonly label: string; readonly value: string }) {
  return (
    <div>
      <span class="quiet">{label} </span>
      <span class="mono">{value}</span>
    </div>
  )
}
