import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { type Bytes, bytesOf } from './bytes.js'

/** The parsed URL fragment: `/keys/config%2Fport` is the `keys` view with a key. */
export interface Route {
  readonly page: string
  readonly key: Bytes | undefined
}

/** Follows the URL fragment. */
export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useLayoutEffect(() => {
    const follow = () => setHash(location.hash)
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
    history.replaceState(history.state, '', query.size === 0 ? path : `${path}?${query}`)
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
