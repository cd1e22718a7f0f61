import { shown } from '../base/bytes.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { linkToKey } from '../base/route.js'
import { readOwned } from '../users/user-list.js'

/** Shown in place of sizes that the user may not see. Links to those that an owner may see. */
export function OwnedPrefixes() {
  const { server } = useSurroundings()
  const { value: owned = [] } = useLoaded(() => readOwned(server), [server])
  if (owned.length === 0) {
    return <p class="quiet">Log in as a user with the root role to see prefixes.</p>
  }
  return (
    <>
      <p class="quiet">You can see the prefixes that you own:</p>
      <ul class="readable">
        {owned.map((prefix) => (
          <li key={prefix}>
            <a class="mono" href={linkToKey(prefix, 'top')}>
              {shown(prefix)}
            </a>
          </li>
        ))}
      </ul>
    </>
  )
}
