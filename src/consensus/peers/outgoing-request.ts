import { type CancelSignal, readCanceledError } from '../../base/async/cancel-signal.js'
import { type ErrorCode, errorCatalogue } from '../../base/errors/error-catalogue.js'
import { decodeFields } from '../../base/errors/error-fields.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { fieldsInOldText } from '../../base/errors/old-texts.js'
import { type CallStatus, statusCodes } from '../../net/rpc/call-context.js'
import type { ClientCall, ClientCallListener } from '../../net/rpc/client-connection.js'
import { type PeerError, PeerRequest, PeerResponse } from '../../wire/index.js'
import { PeerService } from './generated/services.js'
import type { Peer } from './peer.js'

/** An outstanding request to a peer. */
export class OutgoingRequest implements ClientCallListener {
  /** @throws MetastoreError the peer's error, or `no-leader` if it is unreachable */
  readonly response: Promise<Buffer>
  readonly #peer: Peer
  readonly #signal: CancelSignal
  #settle: PromiseWithResolvers<Buffer> | undefined
  #call: ClientCall | undefined
  #message: Buffer | undefined

  /** Sends the request once the peer is connected. `signal` cancels it on both sides. */
  constructor(peer: Peer, groupId: bigint, payload: Buffer, signal: CancelSignal) {
    this.#peer = peer
    this.#signal = signal
    this.#settle = Promise.withResolvers()
    this.response = this.#settle.promise
    if (signal.aborted) {
      this.handleEvent()
      return
    }
    signal.addEventListener('abort', this)
    peer.afterConnecting(() => this.#send(PeerRequest.encode({ groupId, payload })))
  }

  /** Handles the signal's abort event. */
  handleEvent(): void {
    this.#fail(readCanceledError(this.#signal.reason))
  }

  onMessage(bytes: Buffer): void {
    this.#message = bytes
  }

  onDrain(): void {}

  onEnd(status: CallStatus): void {
    if (status.code !== statusCodes.ok || this.#message === undefined) {
      this.#fail(new MetastoreError('no-leader', undefined, { cause: new Error(status.message) }))
      return
    }
    try {
      const { payload, error } = PeerResponse.decode(this.#message)
      if (error !== undefined) this.#fail(errorOf(error))
      else this.#finish()?.resolve(payload ?? Buffer.alloc(0))
    } catch (thrown) {
      this.#fail(thrown)
    }
  }

  #send(request: Buffer): void {
    if (this.#settle === undefined) return
    this.#call = this.#peer.call(PeerService.ask.path, this)
    if (this.#call === undefined) this.#fail(new MetastoreError('no-leader'))
    this.#call?.send(request)
    this.#call?.halfClose()
  }

  #fail(reason: unknown): void {
    const settle = this.#finish()
    this.#call?.cancel()
    settle?.reject(reason)
  }

  /** Returns the promise's resolvers, or undefined if it is already settled. */
  #finish() {
    const settle = this.#settle
    if (settle === undefined) return undefined
    this.#settle = undefined
    this.#signal.removeEventListener('abort', this)
    return settle
  }
}

/** Reconstructs an error thrown by a peer. */
export function errorOf({ code, text, fields }: PeerError): MetastoreError {
  // After an unexpected error the outcome is unknown, as with a timeout.
  return Object.hasOwn(errorCatalogue, code)
    ? new MetastoreError(code as ErrorCode, text, {
        fields: decodeFields(fields) ?? fieldsInOldText(text),
      })
    : new MetastoreError('request-timed-out', text)
}
