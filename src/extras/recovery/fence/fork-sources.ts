import {
  type Ancestry,
  type Fork,
  readAncestry,
  recoveredKey,
} from '../../../archive/format/index.js'
import { type CancelSignal, toAbortSignal } from '../../../base/async/cancel-signal.js'
import { type Addressed, isAt } from '../../../base/network/peer-address.js'
import { withDeadline } from '../../../base/time/clock.js'
import { isPeerUrl } from '../../../consensus/peers/index.js'
import { advertisedPeerUrls } from '../../../member/configuration/index.js'
import { openDescriber } from '../../../member/decide/ask-peers.js'
import type { PeerHost } from '../../../member/peers/peer-host.js'
import type { IdentifiedStartup } from '../../../member/startup.js'
import { reportedHistory } from '../ancestry/peer-history.js'

const askIntervalMs = 5000
const backupTimeoutMs = 10_000
/** Every other source is named by its peer URL. */
const backup = 'backup'

interface Source {
  /** Undefined until it has responded. */
  forks?: Ancestry | undefined
  asking?: Promise<void> | undefined
  dueMs: number
}

/** Asks a member's own continuous backup and its recorded peers which recoveries they know of. */
export class ForkSources {
  /** The former members that this member's own recovery still waits for. */
  awaited: readonly Addressed[] = []
  readonly #startup: IdentifiedStartup
  readonly #peers: PeerHost
  readonly #closing: CancelSignal
  readonly #onResponse: () => void
  readonly #sources = new Map<string, Source>()

  constructor(
    startup: IdentifiedStartup,
    peers: PeerHost,
    closing: CancelSignal,
    onResponse: () => void,
  ) {
    this.#startup = startup
    this.#peers = peers
    this.#closing = closing
    this.#onResponse = onResponse
  }

  get forks(): Fork[] {
    return [...this.#sources.values()].flatMap(({ forks }) => forks ?? [])
  }

  /** Leaves out a peer that has been removed since it responded. */
  get reported(): Fork[] {
    return this.#peerUrls.flatMap((url) => this.#sources.get(url)?.forks ?? [])
  }

  /** Undefined until the backup has responded. */
  get published(): Ancestry | undefined {
    return this.#sources.get(backup)?.forks
  }

  /**
   * Asks the sources that have yet to respond. All are asked again while the cluster is unhealthy or lacks a
   * member, because a recovery may be the reason. Never rejects.
   */
  async ask(isUnhealthy = false): Promise<void> {
    const { memberId } = this.#startup.identity
    const peers = this.#peers
    const isInDoubt =
      isUnhealthy ||
      peers.recordedMembers.some(({ id }) => id !== memberId && !peers.isConnected(id))
    await Promise.all([backup, ...this.#peerUrls].map((name) => this.#askIfDue(name, isInDoubt)))
  }

  /** Asks only the peers that have yet to respond. Never rejects. */
  async askPeers(): Promise<void> {
    await Promise.all(this.#peerUrls.map((url) => this.#askIfDue(url, false)))
  }

  /** @throws an error of the backup */
  async readBackup(signal: AbortSignal): Promise<void> {
    const { configuration, backupTarget, identity } = this.#startup
    const target = configuration.backups?.continuous && backupTarget
    const key = recoveredKey(identity.clusterId)
    this.#record(backup, target ? await readAncestry(target, key, signal) : [])
  }

  /** Omits `--initial-cluster`, which may name a machine that has been retired and put to another use. */
  get #peerUrls(): string[] {
    const { configuration, identity } = this.#startup
    const members = this.#peers.recordedMembers
    const ownUrls = [
      ...advertisedPeerUrls(configuration),
      ...(members.find(({ id }) => id === identity.memberId)?.peerUrls ?? []),
    ]
    return [...members, ...this.awaited]
      .filter((each) => !isAt(each, ownUrls))
      .flatMap(({ peerUrls }) => peerUrls.filter(isPeerUrl))
  }

  async #askIfDue(name: string, isInDoubt: boolean): Promise<void> {
    const { clock } = this.#startup.environment
    const source = this.#source(name)
    const isDue = (isInDoubt || source.forks === undefined) && clock.nowMs() >= source.dueMs
    if (source.asking !== undefined || !isDue) return source.asking
    source.dueMs = clock.nowMs() + askIntervalMs
    const deadline = { clock, timeoutMs: backupTimeoutMs, signal: this.#closing }
    const asking =
      name === backup
        ? withDeadline(deadline, (signal) => this.readBackup(toAbortSignal(signal)))
        : this.#askPeer(name)
    // The backup's writer and the peer connections report what is unreachable.
    source.asking = asking.catch(() => {})
    await source.asking
    source.asking = undefined
  }

  async #askPeer(url: string): Promise<void> {
    const describer = openDescriber(this.#startup, url)
    const cluster = await describer
      .describe({ wantsSeedOffer: true }, { signal: this.#closing })
      .finally(() => describer.close())
    // A peer that is still waiting may be about to serve a recovered cluster.
    if (cluster.members.length === 0 || cluster.recovery?.isPending) return
    const isOwn = cluster.clusterId === this.#startup.identity.clusterId
    const forks = (isOwn && reportedHistory(cluster)?.ancestry) || []
    if (forks.length > 0 || cluster.isServing !== false) this.#record(url, forks)
  }

  #record(name: string, forks: Ancestry): void {
    this.#source(name).forks = forks
    this.#onResponse()
  }

  #source(name: string): Source {
    return this.#sources.getOrInsert(name, { dueMs: 0 })
  }
}
