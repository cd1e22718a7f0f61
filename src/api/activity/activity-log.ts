import type { ByteString } from '../../base/encoding/byte-string.js'
import type { Clock, Timer } from '../../base/time/clock.js'
import type {
  Activity,
  GetClientActivityRequest,
  GetClientActivityResponse,
} from '../../wire/index.js'
import { reportOf, type WeightedSlice, windowSeconds } from './report.js'
import { type Client, type Folder, Slice } from './slice.js'

const sliceMs = 10_000
/** The slices before the current one. The oldest is partly outside the window. */
const pastSlices = (windowSeconds * 1000) / sliceMs
/** Lets many watches on a prefix count as a large request, which a full slice still takes. */
const bytesPerWatch = 4096

/** A watch stream. */
export interface Watches {
  readonly client: Client
  /** The prefix of each open watch. */
  prefixes(): Iterable<ByteString>
}

/** The recent activity of one member's clients. */
export class ActivityLog {
  /** The open watch streams, which add and remove themselves. */
  readonly watchStreams = new Set<Watches>()
  readonly #clock: Clock
  /** Newest first. */
  #past: (Slice | undefined)[] = []
  #current: Slice | undefined
  #rotatedMs = 0
  /** Runs only while there is activity in the window. */
  #timer: Timer | undefined
  #isClosed = false
  #versions = 0
  readonly #nextVersion = () => ++this.#versions

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Where activity is counted now. */
  get current(): Slice {
    if (this.#current !== undefined) return this.#current
    if (this.#timer === undefined) this.#schedule()
    this.#current = new Slice(this.#nextVersion)
    return this.#current
  }

  /** Reports more clients and prefixes than requested, so that merged reports lose less. */
  report(request: GetClientActivityRequest): GetClientActivityResponse {
    const elapsed = Math.min(1, (this.#clock.nowMs() - this.#rotatedMs) / sliceMs)
    const slices = [this.#openWatches(), this.#current, ...this.#past].flatMap(
      (slice, at): WeightedSlice[] =>
        slice === undefined ? [] : [{ slice, weight: at > pastSlices ? 1 - elapsed : 1 }],
    )
    return reportOf(slices, request)
  }

  /** Idempotent. */
  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
  }

  #openWatches(): Slice {
    const slice = new Slice(this.#nextVersion)
    for (const stream of this.watchStreams) {
      const counts = new Map<ByteString, number>()
      for (const prefix of stream.prefixes()) counts.set(prefix, (counts.get(prefix) ?? 0) + 1)
      for (const [prefix, count] of counts) {
        folderIn(slice, stream.client, prefix, count * bytesPerWatch).activity.watches += count
      }
    }
    return slice
  }

  #schedule(): void {
    if (this.#isClosed) return
    this.#rotatedMs = this.#clock.nowMs()
    this.#timer = this.#clock.schedule(sliceMs, () => {
      this.#past = [this.#current, ...this.#past].slice(0, pastSlices)
      this.#current = undefined
      this.#timer = undefined
      if (this.#past.some((slice) => slice !== undefined)) this.#schedule()
    })
  }
}

/** Counts the messages of a stream or a watch, without finding their folder each time. */
export class Meter {
  readonly #log: ActivityLog
  readonly #client: Client
  #version = 0
  /** Not the folder itself, through which an idle stream would keep expired entries alive. */
  #activity: Activity | undefined

  constructor(
    log: ActivityLog,
    client: Client,
    readonly prefix: ByteString,
  ) {
    this.#log = log
    this.#client = client
  }

  /** Returns the counters to add a message of this size to. */
  counters(bytes: number): Activity {
    const slice = this.#log.current
    if (this.#activity === undefined || this.#version !== slice.version) {
      const folder = folderIn(slice, this.#client, this.prefix, bytes)
      this.#activity = folder.activity
      // A client that is not in the sketch tries again with its next message.
      this.#version = folder === slice.others ? 0 : slice.version
    }
    return this.#activity
  }
}

function folderIn(slice: Slice, client: Client, prefix: ByteString, bytes: number): Folder {
  return slice.folderOf(client, Buffer.from(prefix, 'latin1'), prefix.length, bytes)
}
