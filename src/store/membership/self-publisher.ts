import { CancelSource } from '../../base/async/cancel-signal.js'
import { program } from '../../base/caller.js'
import { isUnavailable } from '../../base/errors/error-kinds.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { logBackgroundError } from '../../base/logging/logger.js'
import { pause } from '../../base/time/clock.js'
import { PublishMember, type SetQuota } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { type Release, recordedMember } from '../mvcc/index.js'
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

/** Describes the member's data directory. It is called once the member has reached a leader. */
export type DescribeDirectory = () => Omit<BootstrapRecord, 'memberId'>

/** Publishes this member's name, URLs, versions, data directory, room for leases and storage quota to the cluster. */
export class SelfPublisher {
  readonly #parts: SelfPublisherParts
  readonly #stop = new CancelSource()

  constructor(parts: SelfPublisherParts) {
    this.#parts = parts
  }

  /** Retries until it succeeds or {@link close} is called. Call only once. */
  async publish(self: MemberAttributes, describe: DescribeDirectory | undefined): Promise<void> {
    const { node, proposer, clock } = this.#parts
    const signal = this.#stop
    while (!signal.aborted) {
      try {
        await node.readIndex({ signal })
        const records = this.#missingRecords(self, describe?.())
        await Promise.all(
          records.map((publishMember) =>
            proposer.propose({ publishMember }, { signal, caller: program }),
          ),
        )
        await this.#raiseClusterVersion()
        await this.#setQuota(self.id)
        proposer.readClocks()
        return
      } catch (error) {
        this.#report(error)
      }
      await pause(clock, retryDelayMs, signal)
    }
  }

  /** Idempotent. */
  close(): void {
    this.#stop.abort(new MetastoreError('server-stopped'))
  }

  #missingRecords(
    { id: memberId, name, peerUrls, clientUrls }: MemberAttributes,
    directory: ReturnType<DescribeDirectory> | undefined,
  ): PublishMember[] {
    const { engine, release, leaseCapacity } = this.#parts
    const { version, apiVersion } = release
    const known = recordedMember(engine, memberId)
    const attributes = { memberId, name, clientUrls: [...clientUrls], version, apiVersion }
    // Recorded peer URLs take precedence over the configured ones.
    const self = PublishMember.create({
      peerUrls: [...peerUrls],
      ...known,
      ...attributes,
      directoryId: directory?.directoryId,
      leaseCapacity: Number.isFinite(leaseCapacity) ? leaseCapacity : undefined,
    })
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
