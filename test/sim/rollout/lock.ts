/** Gives one program at a time the work that only one instance does. The longest waiter is next. */
export class Lock {
  private readonly queue: (() => void)[] = []

  /** Returns the function that releases the lock, or stops waiting for it. */
  request(onAcquired: () => void): () => void {
    if (this.queue.push(onAcquired) === 1) onAcquired()
    return () => {
      const at = this.queue.indexOf(onAcquired)
      if (at >= 0) this.queue.splice(at, 1)
      if (at === 0) this.queue[0]?.()
    }
  }
}
