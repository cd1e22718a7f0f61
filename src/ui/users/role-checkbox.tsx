import { useLayoutEffect, useState } from 'preact/hooks'
import type { User } from './user-store.js'
import { visible } from './visible.js'

interface RoleCheckboxProps {
  readonly user: User
  readonly role: string
  /** Returns whether the change was made. */
  setRole(role: string, isGranted: boolean): Promise<boolean>
}

/** Shows the server's state, except from a click until that is loaded again. */
export function RoleCheckbox({ user, role, setRole }: RoleCheckboxProps) {
  const isHeld = user.roles.includes(role)
  const [click, setClick] = useState<{ readonly isGranted: boolean; readonly isMade?: true }>()
  useLayoutEffect(() => setClick(undefined), [isHeld])
  useLayoutEffect(() => setClick((last) => (last?.isMade ? undefined : last)), [user])
  const toggle = async (isGranted: boolean) => {
    const own = { isGranted }
    setClick(own)
    const next = (await setRole(role, isGranted)) ? { isGranted, isMade: true as const } : undefined
    setClick((last) => (last === own ? next : last))
  }
  return (
    <label class="check">
      <input
        type="checkbox"
        checked={click?.isGranted ?? isHeld}
        onChange={({ currentTarget }) => toggle(currentTarget.checked)}
      />
      {visible(role)}
    </label>
  )
}
