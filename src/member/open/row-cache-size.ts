/** The size where a large cache is unwanted, as in an embedded server. */
export const smallRowCacheBytes = 64 * 1024 * 1024
/** Leaves the rest to the key index, the heap, responses in flight and the page cache. */
const memoryFraction = 1 / 8
/** Writes fill the cache too, so a busy member reaches this size however much memory it has. */
const maxBytes = 512 * 1024 * 1024

/** The row cache size if none is configured. `availableBytes` is Infinity if unknown. */
export function automaticRowCacheBytes(availableBytes: number, engine: 'level' | 'memory'): number {
  if (!Number.isFinite(availableBytes)) return smallRowCacheBytes
  // The memory engine has no disk reads for a larger cache to save.
  const cap = engine === 'memory' ? smallRowCacheBytes : maxBytes
  return Math.min(Math.floor(availableBytes * memoryFraction), cap)
}
