import { getHeapStatistics } from 'node:v8'

/**
 * Returns the heap size available to long-lived objects. V8's limit includes the young generation,
 * which does not shrink with `--max-old-space-size` and can be most of a small heap.
 */
export function heapBytes(): number {
  const options = [process.env.NODE_OPTIONS ?? '', ...process.execArgv].join(' ')
  const mebibytes = [...options.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1]
  const limit = getHeapStatistics().heap_size_limit
  return Math.min(limit, Number(mebibytes) * 1024 * 1024 || limit)
}
