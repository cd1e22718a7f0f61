import type { FileHandle } from '../../base/disk/file-system.js'
import { type Event, ListHistoryResponse, type RevisionInfo } from '../../wire/index.js'

const pageBytes = 1024 * 1024
/** An estimate of the memory that a change takes beyond its key and value. */
const changeBytes = 200

interface Revision {
  readonly info: RevisionInfo
  readonly events: Event[]
}

interface Page {
  /** Its newest revision. A revision that is split has its pages to itself. */
  readonly revision: number
  readonly position: number
  readonly length: number
}

/** Takes changes oldest first, and returns them newest first. Only one page is in memory. */
export class HistorySpool {
  readonly #file: FileHandle
  #pages: Page[] = []
  #pending: Revision[] = []
  #pendingBytes = 0
  #position = 0

  constructor(file: FileHandle) {
    this.#file = file
  }

  /** If so, {@link flush} before adding more. */
  get isFull(): boolean {
    return this.#pendingBytes >= pageBytes
  }

  add(event: Event, info: RevisionInfo): void {
    const last = this.#pending.at(-1)
    if (last?.info.revision === info.revision) last.events.push(event)
    else this.#pending.push({ info, events: [event] })
    this.#pendingBytes += changeBytes + event.sizeBytes + info.reason.length
  }

  async flush(): Promise<void> {
    const revisions = this.#pending
    this.#pending = []
    this.#pendingBytes = 0
    // The first revision may have begun in an earlier page, and the last may continue in a later one.
    await this.#write(revisions.splice(0, 1))
    await this.#write(revisions.splice(-1))
    await this.#write(revisions)
  }

  /** Empties the spool. The changes of one revision keep their order. */
  async *drain(): AsyncGenerator<ListHistoryResponse> {
    await this.flush()
    const pages = this.#pages.sort((a, b) => b.revision - a.revision)
    this.#pages = []
    this.#position = 0
    for (const { length, position } of pages) {
      yield ListHistoryResponse.decode(await this.#file.read(length, position))
    }
  }

  async #write(revisions: Revision[]): Promise<void> {
    const [newest] = revisions.reverse()
    if (newest === undefined) return
    const events = revisions.flatMap(({ events }) => events)
    const infos = revisions.map(({ info }) => info)
    const bytes = ListHistoryResponse.encode(ListHistoryResponse.create({ events, infos }))
    await this.#file.write(bytes, this.#position)
    this.#pages.push({
      revision: newest.info.revision,
      position: this.#position,
      length: bytes.length,
    })
    this.#position += bytes.length
  }
}
