export interface ModelValue {
  readonly key: string
  readonly value: string
  readonly createRevision: number
  readonly modRevision: number
  readonly version: number
  readonly lease: bigint
}

export interface ModelEvent {
  readonly type: 'put' | 'delete'
  /** For a delete, only the key and mod revision are set. */
  readonly value: ModelValue
  readonly previous: ModelValue | undefined
}

/** The key and range end as strings with one character per byte. */
export interface ModelRange {
  readonly key: string
  readonly rangeEnd: string
}

/** Implements etcd's key and range-end semantics. */
export function containsOf({ key, rangeEnd }: ModelRange): (candidate: string) => boolean {
  if (rangeEnd === '') return (candidate) => candidate === key
  if (rangeEnd === '\0') return (candidate) => candidate >= key
  return (candidate) => candidate >= key && candidate < rangeEnd
}
