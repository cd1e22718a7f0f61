import { CancelSource } from '../../base/async/cancel-signal.js'
import { program } from '../../base/caller.js'
import { isUnavailable } from '../../base/errors/error-kinds.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import { PublishMember, type SetQuota } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { type Release, recordedMember } from '../mvcc/index.js'
import { chargesVersion } from '../mvcc/release.js'
import { type BootstrapRecord, bootstrapCommand, recordedBootstrap } from './bootstrap-record.js'
import type { MemberAttributes } from './members.js'

const retryDelayMs = 1000

export interface SelfPublisherParts
  extends Pick<
    StoreContext,
    'engine' | 'state' | 'node' | 'proposer' | 'versions' | 'clock' | 'logger'
  > {
  readonly release: Release
  /** The storage quota that this member was started with. */
  readonly quota: Pick<SetQuota, 'bytes' | 'alarmStays'>
  /** The number of leases that would fill this member's memory for data. Infinity if unknown. */
  readonly leaseCapacity: number
}

type Directory = Omit<BootstrapRecord, 'memberId'>

/** Describes the member's data directory. It is called once the member has reached a leader. */
export type DescribeDirectory = () => Directory

/** Publishes this member's name, URLs, versions, data directory, room for leases and storage quota to the cluster. */
export class SelfPublisher {
  readonly #parts: SelfPublisherParts
  readonly #stop = new CancelSource()
  readonly #published = Promise.withResolvers<PublishMember>()

  constructor(parts: SelfPublisherParts) {
    this.#parts = parts
    const { state, versions, leaseCapacity } = parts
    if (!Number.isFinite(leaseCapacity)) return
    let isMixed = versions.hasOlderMember(chargesVersion)
    state.onMembers(() => {
      const wasMixed = isMixed
      isMixed = versions.hasOlderMember(chargesVersion)
      if (wasMixed && !isMixed) void this.#publishAgain()
    })
  }

  /** Retries until it succeeds or {@link close} is called. Call only once. */
  publish(self: MemberAttributes, describe: DescribeDirectory | undefined): Promise<void> {
    const { node, proposer } = this.#parts
    return this.#retry(async () => {
      await node.readIndex({ signal: this.#stop })
      const directory = describe?.()
      const record = this.#recordOf(self, directory)
      await Promise.all(this.#missingRecords(record, directory).map((each) => this.#propose(each)))
      await this.#raiseClusterVersion()
      await this.#setQuota(self.id)
      proposer.readClocks()
      this.#published.resolve(record)
    })
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort(new MetastoreError('server-stopped'))
  }

  /** Members that were upgraded after this one have stored its record without the room for leases. */
  async #publishAgain(): Promise<void> {
    const record = await this.#published.promise
    await this.#retry(() => this.#propose(record))
  }

  async #retry(attempt: () => Promise<void>): Promise<void> {
    const signal = this.#stop
    while (!signal.aborted) {
      try {
        return await attempt()
      } catch (error) {
        this.#report(error)
      }
      await pause(this.#parts.clock, retryDelayMs, signal)
    }
  }

  async #propose(publishMember: PublishMember): Promise<void> {
    await this.#parts.proposer.propose({ publishMember }, { signal: this.#stop, caller: program })
  }

  #recordOf(
    { id: memberId, name, peerUrls, clientUrls }: MemberAttributes,
    directory: Directory | undefined,
  ): PublishMember {
    const { engine, release, leaseCapacity } = this.#parts
    const { version, apiVersion } = release
    const known = recordedMember(engine, memberId)
    const attributes = { memberId, name, clientUrls: [...clientUrls], version, apiVersion }
    // Recorded peer URLs take precedence over the configured ones.
    return PublishMember.create({
      peerUrls: [...peerUrls],
      ...known,
      ...attributes,
      directoryId: directory?.directoryId,
      leaseCapacity: Number.isFinite(leaseCapacity) ? leaseCapacity : undefined,
    })
  }

  #missingRecords(self: PublishMember, directory: Directory | undefined): PublishMember[] {
    const { engine } = this.#parts
    const { memberId } = self
    const known = recordedMember(engine, memberId)
    const isKnown = known && PublishMember.encode(self).equals(PublishMember.encode(known))
    const needsBootstrap = directory !== undefined && recordedBootstrap(engine) === undefined
    return [
      ...(needsBootstrap ? [bootstrapCommand({ ...directory, memberId })] : []),
      ...(isKnown ? [] : [self]),
    ]
  }

  /**
   * Each member runs this after publishing its version, so the last one to be upgraded raises the
   * cluster version.
   */
  async #raiseClusterVersion(): Promise<void> {
    const { proposer, versions } = this.#parts
    const version = versions.nextCluster
    if (version === undefined) return
    await proposer.propose(
      { setClusterVersion: { version } },
      { signal: this.#stop, caller: program },
    )
  }

  /**
   * All members must reject the same writes, so there is one cluster-wide quota, set by the member
   * that started last.
   */
  async #setQuota(memberId: bigint): Promise<void> {
    const { proposer, state, quota } = this.#parts
    const { bytes, alarmStays } = state.keyValues.quota
    if (bytes === quota.bytes && alarmStays === quota.alarmStays) return
    await proposer.propose(
      { setQuota: { ...quota, memberId } },
      { signal: this.#stop, caller: program },
    )
  }

  /** Failures are expected while there is no leader, and are not reported. */
  #report(error: unknown): void {
    if (this.#stop.aborted) return
    if (!isUnavailable(error))
      logBackgroundError(this.#parts.logger, 'publishing member attributes', error)
  }
}
