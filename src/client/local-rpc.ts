import { writeCanceledError } from '../base/cancel-signal.js'
import { reasonHeader } from '../base/reason.js'
import { type CallStatus, statusCodes } from '../net/rpc/call-context.js'
import type { CallTransport } from '../net/rpc/call-transport.js'
import type { CallStarter } from '../net/rpc/host.js'
import { inProcessPeer } from '../net/rpc/in-process-peer.js'
import type { ServerCall } from '../net/rpc/server-call.js'
import { connectStore } from './connect.js'
import {
  type CallReceiver,
  type OpenCall,
  responseOf,
  type StartCall,
} from './transport/open-call.js'
import type { Method, Rpc } from './transport/rpc.js'

/** Runs an embedded server's handlers directly, with the permissions of the embedding program. */
export function localRpc(starter: CallStarter | undefined, endpoints: readonly string[]): Rpc {
  const startOf = <Request>(
    method: Method<Request, unknown>,
    init: Partial<Request>,
    reason?: string,
  ): StartCall => {
    const request = method.request.encode(method.request.create(init))
    return (receiver) => new LocalCall(starter, method.path, { request, reason }, receiver)
  }
  const rpc: Rpc = {
    endpoints,
    async call(method, request, { signal, reason } = {}) {
      try {
        return method.response.decode(await responseOf(startOf(method, request, reason), signal))
      } catch (error) {
        throw signal?.aborted ? writeCanceledError(signal.reason) : error
      }
    },
    // The embedding program has no credentials that another server would accept.
    at: (endpoint) =>
      endpoints.includes(endpoint.replace('http://', ''))
        ? { ...rpc, close: () => {} }
        : connectStore([endpoint], {}),
  }
  return rpc
}

/** Both ends of an in-process call. */
class LocalCall implements CallTransport, OpenCall {
  readonly timeoutMs = undefined
  readonly peer = inProcessPeer
  readonly #call: ServerCall | undefined
  readonly #reason: string | undefined
  #receiver: CallReceiver | undefined
  #request: Buffer | undefined
  #isPaused = false
  /** Response bytes that the server still counts as unsent. */
  #heldBytes = 0

  constructor(
    starter: CallStarter | undefined,
    path: string,
    { request, reason }: { readonly request: Buffer; readonly reason: string | undefined },
    receiver: CallReceiver,
  ) {
    this.#receiver = receiver
    this.#request = request
    this.#reason = reason
    this.#call = starter?.add(path, this)
    void Promise.resolve().then(() => {
      if (this.#call !== undefined) this.#call.start()
      else this.sendStatus({ code: statusCodes.unimplemented, message: `unknown method ${path}` })
    })
  }

  metadata(name: string): string | undefined {
    return name === reasonHeader && this.#reason ? encodeURIComponent(this.#reason) : undefined
  }

  startRead(): void {
    const request = this.#request
    this.#request = undefined
    if (request === undefined) this.#call?.onHalfClose()
    else this.#call?.onMessage(request)
  }

  sendMessage(bytes: Buffer): number {
    this.#receiver?.onMessage(bytes)
    this.#heldBytes += bytes.length
    if (!this.#isPaused) this.#release()
    return bytes.length
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    return this.sendMessage(Buffer.concat(parts))
  }

  sendStatus(status: CallStatus): void {
    const receiver = this.#receiver
    this.#receiver = undefined
    this.#release()
    receiver?.onEnd({ ...status, refused: false })
  }

  reset(): void {
    this.sendStatus({ code: statusCodes.unavailable, message: 'the server reset the stream' })
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#release()
  }

  cancel(): void {
    if (this.#receiver === undefined) return
    this.#receiver = undefined
    this.#call?.onCancel()
  }

  #release(): void {
    const bytes = this.#heldBytes
    this.#heldBytes = 0
    if (bytes > 0) this.#call?.onSent(bytes)
  }
}
