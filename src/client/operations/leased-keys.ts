/**
 * The keys that a mirror has copied without their lease, and that therefore never expire at the
 * destination. A key counts from before its copy is written until its removal has been written.
 */
export class LeasedKeys {
  readonly #keys = new Set<string>()
  readonly #released = new Set<string>()

  get count(): number {
    return this.#keys.size
  }

  /** The key that was added first. */
  get example(): Buffer | undefined {
    const [key] = this.#keys
    return key === undefined ? undefined : Buffer.from(key, 'latin1')
  }

  add(key: Buffer): void {
    const name = key.toString('latin1')
    this.#keys.add(name)
    this.#released.delete(name)
  }

  /** Notes that a queued write deletes the key, or replaces it with one that has no lease. */
  release(key: Buffer): void {
    if (this.#keys.size === 0) return
    const name = key.toString('latin1')
    if (this.#keys.has(name)) this.#released.add(name)
  }

  /** Notes that all queued writes have been written. */
  confirm(): void {
    for (const name of this.#released) this.#keys.delete(name)
    this.#released.clear()
  }
}
