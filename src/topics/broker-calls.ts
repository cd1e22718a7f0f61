import type { CancelSignal } from '../base/cancel-signal.js'
import { MetastoreError } from '../base/errors.js'
import type { PeerReceiver, Transport } from '../node/index.js'
import { BrokerRequest } from '../wire/index.js'

/** The group id under which brokers ask each other. No partition has it. */
export const brokerCallsId = 2n
/** Reads that wait have a group id of their own, because the requests of a group are limited and appends must get through. */
export const waitingReadsId = 3n

export type BrokerRequestHandler = (request: BrokerRequest, signal: CancelSignal) => Promise<Buffer>

/** Requests from one broker to another one. */
export class BrokerCalls implements PeerReceiver {
  readonly #transport: Transport
  readonly #handle: BrokerRequestHandler

  /** `handle` answers what others ask of this member. */
  constructor(transport: Transport, handle: BrokerRequestHandler) {
    this.#transport = transport
    this.#handle = handle
    transport.start(this)
  }

  /**
   * Resolves with the response of another member. If it rejects with `no-leader`, that member may have done what it was
   * asked all the same.
   * @throws MetastoreError the error of that member; `no-leader` if it cannot be reached
   */
  ask(memberId: bigint, request: Partial<BrokerRequest>, signal: CancelSignal): Promise<Buffer> {
    const payload = BrokerRequest.encode(BrokerRequest.create(request))
    return this.#transport.sendRequest(memberId, payload, signal)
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
