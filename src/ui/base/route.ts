import { useEffect, useState } from 'preact/hooks'
import { type Bytes, bytesOf } from './bytes.js'

/** The parsed URL fragment: `/keys/config%2Fport` is the `keys` view with a key. */
export interface Route {
  readonly page: string
  readonly key: Bytes | undefined
}

export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  useEffect(() => {
    const follow = () => setHash(location.hash)
    addEventListener('hashchange', follow)
    return () => removeEventListener('hashchange', follow)
  }, [])
  const [, page = '', key] = /^#\/([^/]*)(?:\/(.*))?$/.exec(hash) ?? []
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

function unescapeBytes(text: string): Bytes {
  return bytesOf(text).replace(/%([\da-f]{2})/gi, (_, digits) =>
    String.fromCharCode(Number.parseInt(digits, 16)),
  )
}
