import { Duplex } from 'node:stream'
import type { SimulatedClock } from '../../sim/simulated-clock.js'

/** Bytes take one step to cross a link, so a round trip is two steps. */
const stepMs = 100

/** One end of a connection. As with TCP, a write completes only if the other end keeps reading. */
class LinkEnd extends Duplex {
  readonly remoteAddress = '127.0.0.1'
  other!: LinkEnd
  #unsent: Buffer[] = []
  #unsentBytes = 0
  #onWritten: (() => void) | undefined

  constructor(
    readonly remotePort: number,
    readonly link: { bytesPerStep: number },
  ) {
    super()
  }

  override _read() {}

  override _writev(chunks: { chunk: Buffer }[], done: () => void) {
    const bytes = Buffer.concat(chunks.map(({ chunk }) => chunk))
    for (let at = 0; at < bytes.length; at += 32_768)
      this.#unsent.push(bytes.subarray(at, at + 32_768))
    this.#unsentBytes += bytes.length
    this.#onWritten = done
    this.completeWrite()
  }

  /** Returns what arrives at the other end in this step. */
  take(): Buffer[] {
    const taken: Buffer[] = []
    let room = this.link.bytesPerStep - this.other.readableLength
    while (room > 0 && this.#unsent.length > 0) {
      const part = this.#unsent.shift() as Buffer
      if (part.length > room) this.#unsent.unshift(part.subarray(room))
      taken.push(part.subarray(0, room))
      this.#unsentBytes -= Math.min(part.length, room)
      room -= part.length
    }
    return taken
  }

  completeWrite() {
    const done = this.#onWritten
    if (this.#unsentBytes > this.link.bytesPerStep) return
    this.#onWritten = undefined
    done?.()
  }
}

/** Links with delay and limited bandwidth, in simulated time. */
export class Links {
  steps = 0
  onStep = () => {}
  readonly #ends: LinkEnd[] = []

  constructor(readonly clock: SimulatedClock) {}

  connect(bytesPerSecond: number) {
    const link = { bytesPerStep: (bytesPerSecond * stepMs) / 1000 }
    const [near, far] = [0, 1].map((at) => new LinkEnd(this.#ends.length + at + 1, link))
    ;[near.other, far.other] = [far, near]
    this.#ends.push(near, far)
    const cut = () => {
      link.bytesPerStep = 0
    }
    return { near, far, cut }
  }

  async step() {
    this.steps++
    const ends = this.#ends.filter(({ destroyed }) => !destroyed)
    const arrivals = ends.map((end) => end.take())
    // The connections interleave, as when a server reads many busy sockets.
    for (let at = 0; arrivals.some((parts) => at < parts.length); at++) {
      for (const [index, end] of ends.entries()) {
        if (at < arrivals[index].length) end.other.push(arrivals[index][at])
      }
    }
    for (const end of ends) end.completeWrite()
    // Each advance is a few event loop turns, in which both sides write what they can.
    for (let part = 0; part < 20; part++) {
      this.onStep()
      await this.clock.advance(stepMs / 20)
    }
  }

  async pass(durationMs: number) {
    for (let ms = 0; ms < durationMs; ms += stepMs) await this.step()
  }

  async complete<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    const settled = work.finally(() => {
      isDone = true
    })
    settled.catch(() => {})
    await this.clock.advance(0)
    for (const limit = this.steps + 5000; !isDone; await this.step()) {
      if (this.steps > limit) throw new Error('the work never completed')
    }
    return settled
  }

  async roundTrips(work: Promise<unknown>): Promise<number> {
    const before = this.steps
    await this.complete(work)
    return (this.steps - before) / 2
  }

  close() {
    for (const end of this.#ends) end.destroy()
  }
}
