import { CancelSource } from '../../../base/async/cancel-signal.js'
import { Job } from '../../../base/async/jobs.js'
import { brokerLeaseHolder, essentialTopicController, program } from '../../../base/caller.js'
import { hasCode, MetastoreError } from '../../../base/errors/errors.js'
import { pause, withDeadline } from '../../../base/time/clock.js'
import { logTopicError } from '../broker-jobs.js'
import type { BrokerContext } from '../context.js'
import type { Metadata } from '../metadata/metadata.js'
import { brokerKey, encodeLimit, limitKey, onlineKey } from '../metadata/metadata-schema.js'
import { exists, put, txn } from '../metadata/requests.js'

const retryDelayMs = 200
/** Limits how long shutdown waits for the lease to be revoked. */
const revokeTimeoutMs = 500
/** Heartbeats per lease TTL, so that one or two can be lost. */
const beatsPerLease = 3

export interface HeartbeatOptions
  extends Pick<BrokerContext, 'memberId' | 'store' | 'capacity' | 'clock' | 'warnings'> {
  readonly metadata: Metadata
  readonly leaseSeconds: number
}

/** Keeps this broker marked as online by renewing a lease, and publishes its replica limit. */
export class Heartbeat {
  readonly #options: HeartbeatOptions
  readonly #closing = new CancelSource()
  readonly #job: Job
  #lease = 0n

  /** Starts immediately. */
  constructor(options: HeartbeatOptions) {
    this.#options = options
    this.#job = new Job('sending the broker heartbeat', {
      clock: options.clock,
      run: () => this.#beat(),
    })
  }

  /** Revokes the lease, so the broker goes offline without waiting for expiry. Idempotent. */
  async close(): Promise<void> {
    if (this.#closing.aborted) return this.#job.close()
    this.#closing.abort(new MetastoreError('server-stopped'))
    await this.#job.close()
    await this.#revoke()
  }

  /** Resolves when the next heartbeat is due. Never rejects. */
  async #beat(): Promise<void> {
    const { metadata, memberId, clock, warnings } = this.#options
    try {
      await metadata.until(() => metadata.brokers.has(memberId), this.#closing)
      if (this.#lease === 0n || !metadata.online.has(memberId)) await this.#comeOnline()
      else await this.#renew()
      await this.#untilNext()
    } catch (error) {
      if (this.#closing.aborted) return
      // The lease expired while this member was partitioned. The next run grants a new one.
      if (hasCode(error, 'lease-not-found')) this.#lease = 0n
      else logTopicError(warnings, 'sending the broker heartbeat', error)
      await pause(clock, retryDelayMs, this.#closing)
    }
  }

  async #comeOnline(): Promise<void> {
    const { store, memberId, metadata, leaseSeconds, capacity } = this.#options
    await this.#revoke()
    const granted = await store.leaseGrant(
      { ttl: leaseSeconds },
      { caller: brokerLeaseHolder, signal: this.#closing },
    )
    this.#lease = granted.id
    const operations = [put(onlineKey(memberId), Buffer.of(), granted.id)]
    if (metadata.limits.get(memberId)?.maxReplicas !== capacity.limit) {
      const limit = encodeLimit({ maxReplicas: capacity.limit, epoch: metadata.revision })
      operations.push(put(limitKey(memberId), limit))
    }
    await store.txn(txn([exists(brokerKey(memberId))], operations), {
      caller: essentialTopicController,
      signal: this.#closing,
    })
    const isKnown = () => metadata.online.has(memberId) || !metadata.brokers.has(memberId)
    await metadata.until(isKnown, this.#closing)
  }

  async #renew(): Promise<void> {
    const { store } = this.#options
    const { ttl } = await store.leaseKeepAlive(
      { id: this.#lease },
      { signal: this.#closing, caller: program },
    )
    if (ttl <= 0) throw new MetastoreError('lease-not-found')
  }

  /** Waits until the next heartbeat is due, or this member is unregistered or marked offline. */
  async #untilNext(): Promise<void> {
    const { metadata, memberId, clock, leaseSeconds } = this.#options
    const timeoutMs = (leaseSeconds * 1000) / beatsPerLease
    const isWrong = () => !metadata.brokers.has(memberId) || !metadata.online.has(memberId)
    await withDeadline({ clock, timeoutMs, signal: this.#closing }, (signal) =>
      metadata.until(isWrong, signal).catch(() => {}),
    )
    if (!metadata.brokers.has(memberId)) await this.#revoke()
  }

  async #revoke(): Promise<void> {
    const lease = this.#lease
    this.#lease = 0n
    if (lease === 0n) return
    const { store, clock } = this.#options
    // If this fails, the lease simply expires.
    await withDeadline({ clock, timeoutMs: revokeTimeoutMs }, (signal) =>
      store.leaseRevoke({ id: lease }, { signal, caller: program }).catch(() => {}),
    )
  }
}
