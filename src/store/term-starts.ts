import type { LogPosition } from '../consensus/driver/index.js'
import { Command } from '../wire/index.js'

/** The first known entry of a term. */
export interface TermStart extends LogPosition {
  /** The time of the term's first write, if that is known. It tells apart two leaders of one term. */
  readonly firstWriteMs?: number | undefined
}

/** Collects the starts of a log's terms. Entries may be skipped, except the first of a term. */
export class TermStarts {
  readonly list: TermStart[]
  /** The next entry, while the last term is known to have no write. */
  #awaitedIndex: number | undefined

  constructor({ index, term }: LogPosition) {
    this.list = [{ index, term }]
  }

  add({ index, term }: LogPosition, command: Uint8Array): void {
    let start = this.list.at(-1)
    if (start?.term !== term) {
      start = { index, term }
      this.list.push(start)
    } else if (index !== this.#awaitedIndex) return
    const firstWriteMs = Command.decode(Buffer.from(command)).stamp?.timeMs
    if (firstWriteMs) this.list[this.list.length - 1] = { ...start, firstWriteMs }
    else this.#awaitedIndex = index + 1
  }
}
