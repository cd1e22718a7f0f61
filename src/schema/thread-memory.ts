// Divides the memory for schema checks between the two threads.

import type { SchemaMemory } from '../domain/rules/schema-checker.js'

const mebibyte = 1024 * 1024
/** A thread's runtime, stack and machine code. */
const nativeMebibytes = 6
/** The rest is for the young generation, the copy of a request in transit and the parser's stacks. */
const heapFraction = 0.8
const leastSpareMebibytes = 26
/** Enough for 8 MiB of empty objects. */
const maxHeapMebibytes = 384
/** Node, Ajv and a compiled schema of ordinary size. */
const codeMebibytes = 10

export interface ThreadMemory {
  /** The old generation. */
  readonly heapMebibytes: number
  readonly youngMebibytes: number
  /** Both generations. */
  readonly limitBytes: number
  /** The part of the heap that is left for settings. */
  readonly roomBytes: number
  /** How to raise these, if that is possible. */
  readonly remedy: string | undefined
}

export function divideMemory(memory: SchemaMemory): { main: ThreadMemory; spare: ThreadMemory } {
  const total = memory.totalBytes / mebibyte
  const largest = maxHeapMebibytes / heapFraction + nativeMebibytes
  const main = Math.min(total - Math.max(total / 5, leastSpareMebibytes), largest)
  return { main: threadMemory(main, memory), spare: threadMemory(total - main, memory) }
}

function threadMemory(mebibytes: number, { maxHeapBytes }: SchemaMemory): ThreadMemory {
  const share = Math.round((mebibytes - nativeMebibytes) * heapFraction)
  // Reaching V8's limit can abort the process.
  const allowed = Math.floor(maxHeapBytes / mebibyte / 2)
  const heapMebibytes = Math.min(share, allowed, maxHeapMebibytes)
  const remedy = allowed < share ? 'raise --max-old-space-size' : 'give the member more memory'
  // V8 divides it into three spaces, each a power of two.
  const youngMebibytes = heapMebibytes < 64 ? 3 : heapMebibytes < 192 ? 6 : 24
  return {
    heapMebibytes,
    youngMebibytes,
    limitBytes: (heapMebibytes + youngMebibytes) * mebibyte,
    roomBytes: (heapMebibytes - codeMebibytes) * mebibyte,
    remedy: heapMebibytes < maxHeapMebibytes ? remedy : undefined,
  }
}
