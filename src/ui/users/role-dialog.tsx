import { useState } from 'preact/hooks'
import { spaceProblem } from '../../domain/rules/outer-space.js'
import { bytesOf, fromBase64, prefixRange, toBase64 } from '../base/bytes.js'
import type { Question } from '../base/confirmation.js'
import { Dialog } from '../base/dialog.js'
import type { Server } from '../base/server.js'
import { describeKeys, PermissionText } from './permission-text.js'
import { type ChangingProps, DialogEnd, useChange } from './user-dialog.js'
import { accessNames, additiveGrant, type Permission, type Role } from './user-store.js'
import { visible } from './visible.js'

export function RoleDialog({
  role: { name, permissions },
  absence,
  onChanged,
  onClose,
}: ChangingProps & { readonly role: Role }) {
  const { change, revoke, said } = useChange(onChanged)
  const remove = (permission: Permission) => {
    const range = { key: toBase64(permission.key), range_end: toBase64(permission.end) }
    const keys = describeKeys(permission)
    const revocation = { role: name, permission }
    return revoke('role/revoke', { role: name, ...range }, revocation, `Removed ${keys}.`, {
      title: `Remove a permission from ${name}?`,
      consequence: `Its users lose the access that only the permission for ${keys} gives them.`,
      action: 'Remove permission',
    })
  }
  return (
    <Dialog title={`Role ${visible(name)}`} onClose={onClose}>
      {absence !== undefined ? (
        <p>{absence}</p>
      ) : (
        <>
          <ul class="permissions" aria-label="Permissions">
            {permissions.map((permission) => (
              <li key={`${permission.key} ${permission.end}`}>
                <PermissionText permission={permission} />
                <button
                  type="button"
                  aria-label={`Remove ${describeKeys(permission)}`}
                  onClick={() => remove(permission)}
                >
                  Remove
                </button>
              </li>
            ))}
            {permissions.length === 0 && <li class="quiet">No permissions yet.</li>}
          </ul>
          <NewPermission
            onAdd={(added, typed) =>
              change(
                'role/grant',
                { subject: added, build: (server: Server) => additiveGrant(server, name, added) },
                'Added.',
                grantQuestion(name, typed),
              )
            }
          />
        </>
      )}
      {said}
      <DialogEnd
        title="Delete role"
        isDisabled={absence !== undefined}
        run={() =>
          revoke('role/delete', { role: name }, { role: name }, `Deleted ${name}.`, {
            title: `Delete role ${name}?`,
            consequence:
              'Users with this role lose the access that only it gives them. This cannot be undone.',
            action: 'Delete role',
          })
        }
      />
    </Dialog>
  )
}

/** `typed` is the key or prefix, or empty for all keys. */
function grantQuestion(role: string, typed: string): Question | undefined {
  if (typed === '') {
    return {
      title: `Grant ${role} access to all keys?`,
      consequence:
        'Users with this role get this access to every key, including those added later.',
      action: 'Grant all keys',
    }
  }
  const space = spaceProblem('prefix', typed)
  if (space === undefined) return undefined
  return {
    title: 'Keep the whitespace?',
    consequence: `The permission covers only keys that have it too: ${space}.`,
    action: 'Keep whitespace',
  }
}

function NewPermission({
  onAdd,
}: {
  onAdd(permission: Permission, typed: string): Promise<boolean>
}) {
  const [access, setAccess] = useState<Permission['access']>('READWRITE')
  const [match, setMatch] = useState('prefix')
  const [text, setText] = useState('')
  const add = async () => {
    const typed = match === 'all' ? '' : text
    const key = bytesOf(typed)
    const range = match === 'key' ? { key: toBase64(key), range_end: '' } : prefixRange(key)
    const added = { access, key: fromBase64(range.key), end: fromBase64(range.range_end) }
    if (await onAdd(added, typed)) setText('')
  }
  return (
    <form
      class="line"
      onSubmit={(event) => {
        event.preventDefault()
        add()
      }}
    >
      <select
        aria-label="Permission type"
        value={access}
        onChange={({ currentTarget }) => setAccess(currentTarget.value as Permission['access'])}
      >
        {Object.entries(accessNames).map(([value, title]) => (
          <option key={value} value={value}>
            {title}
          </option>
        ))}
      </select>
      <select
        aria-label="Match type"
        value={match}
        onChange={({ currentTarget }) => setMatch(currentTarget.value)}
      >
        <option value="prefix">keys with prefix</option>
        <option value="key">single key</option>
        <option value="all">all keys</option>
      </select>
      <input
        class="mono"
        aria-label="Key"
        required
        disabled={match === 'all'}
        spellcheck={false}
        autocapitalize="off"
        value={match === 'all' ? '' : text}
        onInput={({ currentTarget }) => setText(currentTarget.value)}
      />
      <button type="submit">Add</button>
    </form>
  )
}
