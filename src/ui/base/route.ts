import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { type Bytes, bytesOf } from './bytes.js'
import { mayLeave } from './unsaved.js'

/** The parsed URL fragment: `/keys/config%2Fport` is the `keys` view with a key. */
export interface Route {
  readonly page: string
  readonly key: Bytes | undefined
}

/** The state of history entries that were shown, which tells the back button from a link. */
const visited = 'visited'

/** The fragment of the current view. It differs from the URL's while a navigation is reverted. */
let shown = ''

/** Follows the URL fragment, unless the user chooses to stay with an unsaved draft. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useLayoutEffect(() => {
    shown = location.hash
    let isReverting = false
    history.replaceState(visited, '')
    // A fragment change cannot be canceled, only reverted.
    const follow = () => {
      const wasReverting = isReverting
      isReverting = false
      if (location.hash === shown) return
      const { page, key } = parseRoute(location.hash)
      if (!wasReverting && mayLeave(page === 'keys' || page === 'history' ? key : undefined)) {
        history.replaceState(visited, '')
        shown = location.hash
        setHash(shown)
      } else if (wasReverting || history.state === visited) history.pushState(visited, '', shown)
      else {
        isReverting = true
        history.back()
      }
    }
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  return parseRoute(hash)
}

/** A view's state in the fragment's query, where Back and a reload find it. Empty if absent. */
export function useQueryParameter(name: string): [value: string, set: (value: string) => void] {
  const read = () => splitQuery(location.hash).query.get(name) ?? ''
  const [value, setValue] = useState(read)
  useEffect(() => {
    const follow = () => setValue(read())
    follow()
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [name])
  const set = (next: string) => {
    setValue(next)
    const { path, query } = splitQuery(location.hash)
    if (next === '') query.delete(name)
    else query.set(name, next)
    history.replaceState(visited, '', query.size === 0 ? path : `${path}?${query}`)
    shown = location.hash
  }
  return [value, set]
}

/** Only Changes and a key's history have a query. Elsewhere, a typed `?` is part of the key. */
function splitQuery(hash: string): { path: string; query: URLSearchParams } {
  const [, path = hash, query] = /^(#\/(?:changes|history)[^?]*)\?(\w+=.*)$/.exec(hash) ?? []
  return { path, query: new URLSearchParams(query) }
}

function parseRoute(hash: string): Route {
  const [, page = '', key] = /^#\/([^/]*)(?:\/(.*))?$/.exec(splitQuery(hash).path) ?? []
  return { page, key: key === undefined ? undefined : unescapeBytes(key) }
}

/** Returns the link to a key, percent-encoding each byte. */
export function linkToKey(key: Bytes, page = 'keys'): string {
  const escaped = key.replace(
    /[^\w.~!*'()-]/g,
    (unit) => `%${unit.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
  )
  return `#/${page}/${escaped}`
}

/** Returns the link to a key's history, with its change in `revision` selected. */
export function linkToChange(key: Bytes, revision: string): string {
  return `${linkToKey(key, 'history')}?revision=${revision}`
}

/** Returns the link to one revision in Changes. */
export function linkToRevision(revision: string | number): string {
  return linkToKey(String(revision), 'changes')
}

function unescapeBytes(text: string): Bytes {
  return bytesOf(text).replace(/%([\da-f]{2})/gi, (_, digits) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  )
}
