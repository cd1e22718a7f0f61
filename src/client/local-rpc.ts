import { writeCanceledError } from '../base/async/cancel-signal.js'
import { reasonHeader } from '../base/reason.js'
import { type CallStatus, statusCodes } from '../net/rpc/call-context.js'
import type { CallTransport } from '../net/rpc/call-transport.js'
import type { CallStarter } from '../net/rpc/host.js'
import { inProcessPeer } from '../net/rpc/in-process-peer.js'
import type { ServerCall } from '../net/rpc/server-call.js'
import { connectStore } from './connect-store.js'
import { type CallReceiver, responseOf } from './transport/open-call.js'
import type { Rpc } from './transport/rpc.js'

/** Runs an embedded server's handlers directly, with the permissions of the embedding program. */
export function localRpc(starter: CallStarter | undefined, endpoints: readonly string[]): Rpc {
  const rpc: Rpc = {
    endpoints,
    async call(method, init, { signal, reason, onMessage } = {}) {
      try {
        const request = method.request.encode(method.request.create(init))
        const start = (receiver: CallReceiver) =>
          new LocalCall(starter, method.path, { request, reason }, receiver)
        return method.response.decode(await responseOf(start, signal, onMessage))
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

/** Both ends of an in-process call with one request. */
class LocalCall implements CallTransport {
  readonly timeoutMs = undefined
  readonly peer = inProcessPeer
  readonly #call: ServerCall | undefined
  readonly #reason: string | undefined
  #receiver: CallReceiver | undefined
  #request: Buffer | undefined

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
    if (bytes.length > 0) this.#call?.onSent(bytes.length)
    return bytes.length
  }

  sendMessageParts(parts: readonly Buffer[]): number {
    return this.sendMessage(Buffer.concat(parts))
  }

  sendStatus(status: CallStatus): void {
    const receiver = this.#receiver
    this.#receiver = undefined
    receiver?.onEnd({ ...status, refused: false })
  }

  reset(): void {
    this.sendStatus({ code: statusCodes.unavailable, message: 'the server reset the stream' })
  }

  cancel(): void {
    if (this.#receiver === undefined) return
    this.#receiver = undefined
    this.#call?.onCancel()
  }
}
