import type { CancelSignal } from '../../../base/async/cancel-signal.js'
import type { ClientId } from '../../../base/budgets/fair-queue.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import type { PeerReceiver, Transport } from '../../../consensus/driver/index.js'
import { BrokerRequest } from '../../../wire/index.js'

/** Reserved group ID for broker-to-broker requests. */
export const brokerCallsId = 2n
/**
 * Long-poll reads use a separate group ID so they cannot exhaust the per-group request limit and
 * block appends.
 */
export const waitingReadsId = 3n

export type BrokerRequestHandler = (request: BrokerRequest, signal: CancelSignal) => Promise<Buffer>

/** Broker-to-broker requests. */
export class BrokerCalls implements PeerReceiver {
  readonly #transport: Transport
  readonly #handle: BrokerRequestHandler

  /** `handle` serves incoming requests. */
  constructor(transport: Transport, handle: BrokerRequestHandler) {
    this.#transport = transport
    this.#handle = handle
    transport.start(this)
  }

  /**
   * Sends a request to another member. After `no-leader`, the request may still have been executed.
   * @throws MetastoreError the member's error, or `no-leader` if it is unreachable
   */
  ask(
    memberId: bigint,
    request: Partial<BrokerRequest>,
    signal: CancelSignal,
    client?: ClientId,
  ): Promise<Buffer> {
    const payload = BrokerRequest.encode(BrokerRequest.create(request))
    return this.#transport.sendRequest(memberId, payload, signal, client)
  }

  handleRequest(_from: bigint, request: Buffer, signal: CancelSignal): Promise<Buffer> {
    return this.#handle(BrokerRequest.decode(request), signal)
  }

  receive(): void {}

  connected(): void {}

  receiveSnapshot(): Promise<void> {
    return Promise.reject(new MetastoreError('unimplemented'))
  }

  /** Idempotent. */
  close(): Promise<void> {
    return this.#transport.close()
  }
}
