import type { Address } from '../../src/base/network/address.js'
import { systemClock } from '../../src/base/time/clock.js'
import { type CallStatus, statusCodes } from '../../src/net/rpc/call-context.js'
import { type ClientCall, ClientConnection } from '../../src/net/rpc/client-connection.js'
import type { MethodDescriptor } from '../../src/net/rpc/method.js'

const pingIntervalMs = 2000
const maxReceiveBytes = 1024 * 1024

/** A client for one member that reconnects on demand. */
export class MemberClient {
  readonly #address: Address
  #connection: ClientConnection | undefined

  constructor(address: Address) {
    this.#address = address
  }

  /** Rejects if the request fails or takes longer than `timeoutMs`. */
  call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
    timeoutMs: number,
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      let call: ClientCall | undefined
      let response: Buffer | undefined
      const timer = setTimeout(() => {
        call?.cancel()
        reject(new Error(`request timed out after ${timeoutMs} ms`))
      }, timeoutMs)
      const onEnd = ({ code, message }: CallStatus) => {
        clearTimeout(timer)
        if (code !== statusCodes.ok || response === undefined) reject(new Error(message))
        else resolve(method.response.decode(response))
      }
      call = this.#connect().call(
        method.path,
        {},
        {
          onMessage: (bytes) => {
            response = Buffer.from(bytes)
          },
          onDrain: () => {},
          onEnd,
        },
      )
      if (call === undefined) onEnd({ code: statusCodes.unavailable, message: 'no connection' })
      call?.send(method.request.encode(request))
      call?.halfClose()
    })
  }

  close(): void {
    this.#connection?.destroy()
    this.#connection = undefined
  }

  #connect(): ClientConnection {
    this.#connection ??= new ClientConnection({
      ...this.#address,
      clock: systemClock,
      pingIntervalMs,
      maxReceiveBytes,
      onLost: () => {
        this.#connection = undefined
      },
    })
    return this.#connection
  }
}
