import type { Bytes } from './bytes.js'

/**
 * Returns whether the URL selects `name`, the route's key, as a folder. A folder's link ends in a
 * plain slash, and the link to a key of the same name in `%2F`.
 */
export function isLinkedAsFolder(name: Bytes): boolean {
  return name.endsWith('/') && location.hash.endsWith('/')
}

/** Turns the link to a key that ends in a slash into the link to that folder. */
export function asFolderLink(keyLink: string): string {
  return keyLink.replace(/%2F$/, '/')
}
