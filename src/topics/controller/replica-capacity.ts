/** Heap per replica that the default limit allows, which leaves most of the heap to keys and requests. */
const budgetedBytes = 40 * 1024
/** Heap per replica below which a member risks running out of memory. */
const neededBytes = 20 * 1024
const defaultHeapBytes = 4 * 1024 ** 3

/** How many partition replicas a member takes. */
export interface ReplicaCapacity {
  /** No request may assign it more. */
  readonly limit: number
  /**
   * It starts no more. Higher than the limit, so that replicas assigned before the limit was set or
   * lowered keep running while they fit.
   */
  readonly runnable: number
}

/** A `configured` limit of 0 selects the default. */
export function replicaCapacity(heapBytes = defaultHeapBytes, configured = 0): ReplicaCapacity {
  const limit = configured || Math.floor(heapBytes / budgetedBytes)
  return { limit, runnable: Math.max(limit, Math.floor(heapBytes / neededBytes)) }
}
