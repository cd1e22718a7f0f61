export interface PrefixEntry {
  /** The stored key, including the prefix. */
  readonly key: Buffer
  readonly value: Buffer
  readonly modRevision: number
  /** Not cached. */
  readonly isLeased?: boolean
}

/** The keys of several prefixes at one revision. */
export interface PrefixSnapshot {
  readonly revision: number
  readonly fromCache: boolean
  /** One layer per prefix, each sorted by key. */
  readonly layers: readonly (readonly PrefixEntry[])[]
}

/** Compares keys and values. Revisions prove nothing, as a restored cluster reuses them. */
export function hasSameContents(a: PrefixSnapshot, b: PrefixSnapshot): boolean {
  return a.layers.every((layer, index) => {
    const other = b.layers[index]
    return layer.length === other?.length && layer.every((entry, at) => isSame(entry, other[at]))
  })
}

function isSame(a: PrefixEntry, b: PrefixEntry | undefined): boolean {
  return a === b || (b !== undefined && a.key.equals(b.key) && a.value.equals(b.value))
}
