/** Heap per replica that the default limit allows, which leaves most of the heap to keys and requests. */
const budgetedBytes = 40 * 1024
/** Heap that an assigned replica takes even while stopped, for its metadata and recovered log. */
const assignedBytes = 4 * 1024
/** Additional heap that a running replica takes. */
const runningBytes = 12 * 1024
/** The part of the heap that replicas may fill. */
const usableShare = 0.8
const defaultHeapBytes = 4 * 1024 ** 3

/** How many partition replicas a member takes. */
export interface ReplicaCapacity {
  /** No request may assign it more. */
  readonly limit: number
  /**
   * How many of its `assigned` replicas it starts. Can exceed the limit, so that replicas assigned
   * before the limit was set or lowered keep running while they fit.
   */
  runnable(assigned: number): number
}

/** A `configured` limit of 0 selects the default. `memoryBytes` is the memory of the whole process. */
export function replicaCapacity(
  heapBytes = defaultHeapBytes,
  configured = 0,
  memoryBytes = Number.POSITIVE_INFINITY,
): ReplicaCapacity {
  const limit = configured || Math.floor(Math.min(heapBytes, memoryBytes) / budgetedBytes)
  const fitting = (assigned: number) =>
    Math.floor((heapBytes * usableShare - assigned * assignedBytes) / runningBytes)
  return { limit, runnable: (assigned) => Math.max(limit, fitting(assigned)) }
}
