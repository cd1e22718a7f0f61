const mebibyte = 1024 * 1024
/** glibc maps an allocation of more than 32 MiB separately, and unmaps it when it is freed. */
const slabBytes = 33 * mebibyte
/** An owner of less memory than this reserves no slab. */
const leastOwnedBytes = 2 * mebibyte
/** Larger blocks would leave too much of a slab unused. */
const maxBlockBytes = 4 * mebibyte

interface SlabUse {
  takenBytes: number
  releasedBytes: number
}

/**
 * Allocates long-lived blocks so that their memory returns to the system. Allocated one by one, they
 * would lie between other allocations in malloc's heap, which only shrinks from its end.
 *
 * A slab's pages become resident when they are first written. Released blocks are never reused, so
 * views of them stay valid; the slab is freed when the last view is collected.
 */
export class Slabs {
  readonly #uses = new Map<ArrayBufferLike, SlabUse>()
  /** Slabs of which at least half of the taken memory was released. */
  readonly #sparse = new Set<ArrayBufferLike>()
  #filling: ArrayBufferLike | undefined
  #wastedBytes = 0

  /** Released memory in slabs that are still in use. */
  get wastedBytes(): number {
    return this.#wastedBytes
  }

  /** Returns a zeroed block, aligned to 8 bytes, for an owner that already has `ownedBytes`. */
  take(bytes: number, ownedBytes: number): Buffer {
    if (ownedBytes < leastOwnedBytes || bytes === 0 || bytes > maxBlockBytes) {
      return Buffer.from(new ArrayBuffer(bytes))
    }
    let slab = this.#filling
    let use = slab && this.#uses.get(slab)
    if (slab === undefined || use === undefined || use.takenBytes + bytes > slabBytes) {
      slab = new ArrayBuffer(slabBytes)
      use = { takenBytes: 0, releasedBytes: 0 }
      this.#filling = slab
      this.#uses.set(slab, use)
    }
    const block = Buffer.from(slab, use.takenBytes, bytes)
    use.takenBytes += aligned(bytes)
    return block
  }

  /** Accepts any block, also one from elsewhere. Call {@link compact} afterwards. */
  release(block: Uint8Array): void {
    const use = this.#uses.get(block.buffer)
    if (use === undefined) return
    use.releasedBytes += aligned(block.length)
    this.#wastedBytes += aligned(block.length)
    if (2 * use.releasedBytes >= use.takenBytes) this.#sparse.add(block.buffer)
  }

  /** Gives up the sparse slabs, and calls `replace` with a copy of each of `blocks` in them. */
  compact(
    blocks: readonly (Uint8Array | undefined)[],
    replace: (at: number, copy: Buffer) => void,
  ): void {
    if (this.#sparse.size === 0) return
    for (const slab of this.#sparse) {
      this.#wastedBytes -= this.#uses.get(slab)?.releasedBytes ?? 0
      this.#uses.delete(slab)
      if (slab === this.#filling) this.#filling = undefined
    }
    const ownedBytes = blocks.reduce((sum, block) => sum + (block?.length ?? 0), 0)
    for (const [at, block] of blocks.entries()) {
      if (block === undefined || !this.#sparse.has(block.buffer)) continue
      const copy = this.take(block.length, ownedBytes - block.length)
      copy.set(block)
      replace(at, copy)
    }
    this.#sparse.clear()
  }
}

function aligned(bytes: number): number {
  return Math.ceil(bytes / 8) * 8
}
