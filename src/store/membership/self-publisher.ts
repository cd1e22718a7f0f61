import { CancelSource } from '../../base/cancel-signal.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { pause } from '../../base/time/clock.js'
import { PublishMember, type SetQuota } from '../../wire/index.js'
import type { StoreContext } from '../context.js'
import { type Release, recordedMember } from '../mvcc/index.js'
import type { MemberAttributes } from './members.js'

const retryDelayMs = 1000

export interface SelfPublisherParts
  extends Pick<
    StoreContext,
    'engine' | 'state' | 'node' | 'proposer' | 'versions' | 'clock' | 'onBackgroundError'
  > {
  readonly release: Release
  /** The storage quota that this member was started with. */
  readonly quota: Pick<SetQuota, 'bytes' | 'alarmStays'>
}

/** Publishes this member's name, URLs, versions and configured storage quota to the cluster. */
export class SelfPublisher {
  readonly #parts: SelfPublisherParts
  readonly #stop = new CancelSource()

  constructor(parts: SelfPublisherParts) {
    this.#parts = parts
  }

  /** Retries until it succeeds or {@link close} is called. Call only once. */
  async publish({ id, name, peerUrls, clientUrls }: MemberAttributes): Promise<void> {
    const { node, engine, proposer, clock, release } = this.#parts
    const signal = this.#stop
    const { version, apiVersion } = release
    const attributes = { memberId: id, name, clientUrls: [...clientUrls], version, apiVersion }
    while (!signal.aborted) {
      try {
        await node.readIndex({ signal })
        const known = recordedMember(engine, id)
        // Recorded peer URLs take precedence over the configured ones.
        const self = PublishMember.create({ peerUrls: [...peerUrls], ...known, ...attributes })
        if (
          known === undefined ||
          !PublishMember.encode(self).equals(PublishMember.encode(known))
        ) {
          await proposer.propose({ publishMember: self }, { signal })
        }
        await this.#raiseClusterVersion()
        await this.#setQuota(id)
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

  /**
   * Each member runs this after publishing its version, so the last one to be upgraded raises the
   * cluster version.
   */
  async #raiseClusterVersion(): Promise<void> {
    const { proposer, versions } = this.#parts
    const version = versions.nextCluster
    if (version === undefined) return
    await proposer.propose({ setClusterVersion: { version } }, { signal: this.#stop })
  }

  /**
   * All members must reject the same writes, so there is one cluster-wide quota, set by the member
   * that started last.
   */
  async #setQuota(memberId: bigint): Promise<void> {
    const { proposer, state, quota } = this.#parts
    const { bytes, alarmStays } = state.keyValues.quota
    if (bytes === quota.bytes && alarmStays === quota.alarmStays) return
    await proposer.propose({ setQuota: { ...quota, memberId } }, { signal: this.#stop })
  }

  /** Failures are expected while there is no leader, and are not reported. */
  #report(error: unknown): void {
    if (this.#stop.aborted) return
    const expected = error instanceof MetastoreError && error.status === 'Unavailable'
    if (!expected) this.#parts.onBackgroundError('publishing member attributes', error)
  }
}
