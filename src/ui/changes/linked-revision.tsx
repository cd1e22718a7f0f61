import { type Bytes, excerpt } from '../base/bytes.js'
import { useLoaded, useSurroundings } from '../base/hooks.js'
import { RevisionList } from './revision-list.js'
import { readVisibleChanges } from './visible-changes.js'

/** The one revision that a link names, including its leased keys. */
export function LinkedRevision({ revision }: { readonly revision: Bytes }) {
  const { server } = useSurroundings()
  const { value, error } = useLoaded(async () => {
    if (!/^[1-9]\d{0,14}$/.test(revision)) {
      throw new Error(`"${excerpt(revision, 200)}" is not a revision number.`)
    }
    const number = Number(revision)
    const request = { before: String(number + 1), since_revision: number - 1 }
    return readVisibleChanges(server, '', request)
  }, [server, revision])
  return (
    <>
      <header class="title">
        <h1>Changes</h1>
        <a href="#/changes">Show all changes</a>
      </header>
      {error !== undefined && <p class="hint">{error.message}</p>}
      {value?.changes.length === 0 && (
        <p class="hint">
          {Number(revision) > value.readAt
            ? `Revision ${revision} does not exist yet.`
            : `Revision ${revision} has been compacted, or changed no key that you can read.`}
        </p>
      )}
      <RevisionList changes={value?.changes ?? []} folder="" />
    </>
  )
}
