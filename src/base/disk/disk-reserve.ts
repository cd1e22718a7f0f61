import type { CancelSignal } from '../async/cancel-signal.js'
import type { FileSystem } from './file-system.js'

const pieceBytes = 256 * 1024

/** A file that only holds disk space. Its contents are never read, and errors are ignored. */
export class DiskReserve {
  /** 0 until {@link grow} has opened the file. */
  sizeBytes = 0
  readonly #fileSystem: FileSystem
  readonly #path: string
  #working: Promise<unknown> = Promise.resolve()

  constructor(fileSystem: FileSystem, path: string) {
    this.#fileSystem = fileSystem
    this.#path = path
  }

  /** Extends the file toward `sizeBytes`, by at most `spareBytes`. */
  async grow(sizeBytes: number, spareBytes: number, signal: CancelSignal): Promise<void> {
    await this.#inTurn(async () => {
      const exists = await this.#fileSystem.exists(this.#path)
      if (!exists && spareBytes <= 0) return
      const file = await this.#fileSystem.open(this.#path, exists ? 'read-write' : 'create')
      try {
        this.sizeBytes = await file.size()
        const end = Math.min(sizeBytes, Math.floor(this.sizeBytes + spareBytes))
        const piece = incompressible()
        while (this.sizeBytes < end && !signal.aborted) {
          const bytes = piece.subarray(0, end - this.sizeBytes)
          await file.write(bytes, this.sizeBytes)
          this.sizeBytes += bytes.length
        }
      } finally {
        await file.close()
      }
    })
  }

  /** Removes the file. Resolves with whether there was one. */
  async release(): Promise<boolean> {
    const isReleased = await this.#inTurn(async () => {
      this.sizeBytes = 0
      if (!(await this.#fileSystem.exists(this.#path))) return false
      await this.#fileSystem.remove(this.#path)
      return true
    })
    return isReleased === true
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T | undefined> {
    const working = this.#working.then(work).catch(() => undefined)
    this.#working = working
    return working
  }
}

/** Zeros would take no space on a file system that compresses. */
function incompressible(): Uint8Array {
  const words = new Int32Array(pieceBytes / 4)
  for (let at = 0, word = 1; at < words.length; at++) {
    word ^= word << 13
    word ^= word >>> 17
    word ^= word << 5
    words[at] = word
  }
  return new Uint8Array(words.buffer)
}
