import type { Target } from '../../archive/target/index.js'
import { CancelSource, toAbortSignal } from '../../base/async/cancel-signal.js'
import { invariant } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import {
  backedOffMs,
  type DescribeLimits,
  maxTimeoutDoublings,
  peerTimeouts,
} from '../../consensus/peers/index.js'
import type { ConnectedStartup, Startup } from '../startup.js'
import { askPeer, openDescriber } from './ask-peers.js'
import type { DiskFacts, FoundArchive, PeerFacts, StartFacts } from './facts.js'
import { peersToAsk } from './find-members.js'

export const archiveIntervalMs = 5000

export interface InquiryExtras {
  /** Finds what an automatic restore would load. A failure is a finding. */
  readonly readArchive: (
    startup: Startup,
    target: Target,
    signal: AbortSignal,
  ) => Promise<FoundArchive>
  /** Whether a cluster still writes to the archive. Takes about 8 s if none does. */
  readonly hasLiveWriter: (target: Target, environment: Startup['environment']) => Promise<boolean>
}

/**
 * Keeps asking the peers and reading the archive. Each has its own loop, so that one that hangs delays
 * only the decisions that depend on it.
 */
export class Inquiry {
  archive: FoundArchive
  readonly #startup: ConnectedStartup
  readonly #extras: InquiryExtras
  readonly #local: Pick<StartFacts, 'disk' | 'lostIds' | 'recovery'>
  readonly #intervalMs: number
  readonly #onResponse: ((facts: StartFacts) => void) | undefined
  readonly #startMs: number
  readonly #peers = new Map<string, PeerFacts>()
  /** How many requests have timed out, for each URL that is being asked. */
  readonly #timeouts = new Map<string, number>()
  readonly #closing = new CancelSource()
  /** The archive's clients need a native signal. */
  readonly #reading = toAbortSignal(this.#closing)
  #changed = new CancelSource()
  /** How many reads have begun, and which of them {@link archive} comes from. */
  #archiveReads = 0
  #archiveRead = 0

  constructor(
    startup: ConnectedStartup,
    extras: InquiryExtras,
    disk: DiskFacts,
    lostIds: readonly bigint[],
    intervalMs: number,
    onResponse?: (facts: StartFacts) => void,
  ) {
    this.#onResponse = onResponse
    this.#startup = startup
    this.#extras = extras
    this.#local = { disk, lostIds, recovery: startup.recovery?.record }
    this.#intervalMs = intervalMs
    this.#startMs = startup.environment.clock.nowMs()
    const { backups, restoreIfEmpty } = startup.configuration
    const hasArchive = (backups?.continuous || restoreIfEmpty) && disk.kind !== 'etcd'
    this.archive = { facts: { kind: hasArchive ? 'unread' : 'none', members: [] } }
  }

  get facts(): StartFacts {
    const { configuration: flags, environment } = this.#startup
    const waitedMs = environment.clock.nowMs() - this.#startMs
    return { flags, ...this.#local, peers: this.#peers, archive: this.archive.facts, waitedMs }
  }

  /** Whether every request has timed out, and a longer timeout is still to be tried. */
  get mayBeSlow(): boolean {
    const counts = [...this.#timeouts.values()]
    const isSilent = [...this.#peers.values()].every(({ kind }) => kind === 'unreachable')
    return isSilent && !counts.includes(0) && counts.some((count) => count <= maxTimeoutDoublings)
  }

  readonly limitsFor = (url: string): Required<DescribeLimits> => {
    const { requestTimeoutMs } = peerTimeouts(this.#startup.configuration.electionTimeoutMs)
    const timeoutMs = backedOffMs(requestTimeoutMs, this.#timeouts.get(url) ?? 0)
    return { timeoutMs, signal: this.#closing }
  }

  /** Resolves at the next response, or after one interval. Nothing is asked before the first call. */
  async next(): Promise<void> {
    this.#changed = new CancelSource()
    for (const url of peersToAsk(this.facts).flatMap(({ peerUrls }) => peerUrls)) {
      if (!this.#timeouts.has(url)) void this.#pollPeer(url)
    }
    if (this.#archiveReads === 0 && this.archive.facts.kind === 'unread') void this.#pollArchive()
    await pause(this.#startup.environment.clock, this.#intervalMs, this.#changed)
  }

  /** Afterwards, the archive's facts are newer than all earlier responses. */
  async readArchive(): Promise<void> {
    const { backupTarget } = this.#startup
    if (backupTarget === undefined) return
    const read = ++this.#archiveReads
    const found = await this.#extras.readArchive(this.#startup, backupTarget, this.#reading)
    if (read < this.#archiveRead) return
    this.#archiveRead = read
    this.archive = found
    this.#changed.abort(undefined)
  }

  /** @throws `backup-unreachable` or `backup-key` */
  async hasLiveWriter(): Promise<boolean> {
    const { backupTarget, environment } = this.#startup
    invariant(backupTarget !== undefined, 'a restore has a target')
    return this.#extras.hasLiveWriter(backupTarget, { ...environment, signal: this.#reading })
  }

  /** Cancels all requests, and closes their connections. Idempotent. */
  readonly close = (): void => {
    this.#closing.abort(undefined)
    this.#changed.abort(undefined)
  }

  async #pollPeer(url: string): Promise<void> {
    const { clock } = this.#startup.environment
    const signal = this.#closing
    const describer = openDescriber(this.#startup, url)
    let timeouts = 0
    this.#timeouts.set(url, timeouts)
    for (; !signal.aborted; await pause(clock, this.#intervalMs, signal)) {
      const limits = this.limitsFor(url)
      const startMs = clock.nowMs()
      this.#peers.set(url, await askPeer(this.#startup, url, describer, limits))
      // Timers can fire up to a millisecond early.
      if (clock.nowMs() - startMs >= limits.timeoutMs - 1) this.#timeouts.set(url, ++timeouts)
      if (!signal.aborted) this.#onResponse?.(this.facts)
      this.#changed.abort(undefined)
    }
    describer.close()
  }

  async #pollArchive(): Promise<void> {
    const { configuration, environment } = this.#startup
    const signal = this.#closing
    // Only a member that may restore the archive waits for a slow one.
    environment.clock.schedule(configuration.electionTimeoutMs, () => {
      if (configuration.restoreIfEmpty || this.archive.facts.kind !== 'unread') return
      this.archive = { facts: { kind: 'none', members: [] } }
    })
    for (; !signal.aborted; await pause(environment.clock, archiveIntervalMs, signal)) {
      await this.readArchive()
    }
  }
}
