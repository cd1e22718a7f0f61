import {
  type ChannelOptions,
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
  status,
} from '@grpc/grpc-js'
import type { Codec } from '../../src/base/encoding/bytes.js'
import type { MethodDescriptor } from '../../src/net/rpc/method.js'

const callTimeoutMs = 20_000

/** A failed request's gRPC status name, such as `OUT_OF_RANGE`, and message. */
export interface Failure {
  readonly code: string
  readonly message: string
}

/** The result of a request: a response or a failure. */
export type UnaryResult<Response> = { readonly response: Response } | { readonly failure: Failure }

/** A thin gRPC client that uses the generated methods and messages. */
export class RawClient {
  /** Sent with each unary call. */
  readonly metadata = new Metadata()
  readonly #client: Client

  /** `endpoint` is `host:port`. Each client has its own connection. */
  constructor(
    endpoint: string,
    options: ChannelOptions = {},
    security = credentials.createInsecure(),
  ) {
    this.#client = new Client(endpoint, security, {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
      ...options,
    })
  }

  /** Calls a unary method and waits for the result. The default timeout is 20 s. */
  unary<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
    timeoutMs = callTimeoutMs,
  ): Promise<UnaryResult<Response>> {
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(
        method.path,
        (message: Request) => method.request.encode(message),
        (bytes: Buffer) => method.response.decode(bytes),
        request,
        this.metadata,
        { deadline: Date.now() + timeoutMs },
        (error, response) => {
          if (error) resolve({ failure: failureOf(error.code, error.details) })
          else if (response === undefined) resolve({ failure: failureOf(status.INTERNAL, 'empty') })
          else resolve({ response })
        },
      )
    })
  }

  /** Like {@link unary}, but rejects on failure. */
  async call<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
    timeoutMs?: number,
  ): Promise<Response> {
    const answer = await this.unary(method, request, timeoutMs)
    if ('response' in answer) return answer.response
    throw new Error(`${method.path}: ${answer.failure.code}: ${answer.failure.message}`)
  }

  /** Opens a bidirectional stream. */
  open<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    metadata?: Metadata,
  ): RawStream<Request, Response> {
    const encode = (message: Request) => method.request.encode(message)
    const decode = decoder(method.response)
    const duplex =
      metadata === undefined
        ? this.#client.makeBidiStreamRequest(method.path, encode, decode)
        : this.#client.makeBidiStreamRequest(method.path, encode, decode, metadata)
    return new RawStream(duplex)
  }

  close(): void {
    this.#client.close()
  }
}

/** A stream that records its responses in order. */
export class RawStream<Request, Response> {
  readonly received: Response[] = []
  readonly #duplex: ClientDuplexStream<Request, Response>
  readonly #listeners = new Set<() => void>()
  #failure: Failure | undefined

  constructor(duplex: ClientDuplexStream<Request, Response>) {
    this.#duplex = duplex
    duplex.on('data', (response: Response) => {
      this.received.push(response)
      this.#tellListeners()
    })
    duplex.on('error', () => undefined)
    duplex.on('status', ({ code, details }: { code: status; details: string }) => {
      this.#failure = failureOf(code, details)
      this.#tellListeners()
    })
  }

  /** The stream's final status. Undefined while it is open. */
  get ended(): Failure | undefined {
    return this.#failure
  }

  send(request: Request): void {
    this.#duplex.write(request)
  }

  /** Stops reading until {@link resume}, which applies backpressure to the server. */
  pause(): void {
    this.#duplex.pause()
  }

  resume(): void {
    this.#duplex.resume()
  }

  /** Half-closes the stream. */
  end(): void {
    this.#duplex.end()
  }

  cancel(): void {
    this.#duplex.cancel()
  }

  /**
   * Checks `condition` after every response. Resolves to true once it holds, or to false if the
   * stream closes or `timeoutMs` passes first.
   */
  until(condition: () => boolean, timeoutMs = callTimeoutMs): Promise<boolean> {
    return new Promise((resolve) => {
      const settle = (result: boolean) => {
        clearTimeout(timer)
        this.#listeners.delete(look)
        resolve(result)
      }
      const look = () => {
        if (condition()) settle(true)
        else if (this.#failure !== undefined) settle(false)
      }
      const timer = setTimeout(() => settle(condition()), timeoutMs)
      this.#listeners.add(look)
      look()
    })
  }

  /** Waits for the response at the zero-based `index`. */
  async at(index: number): Promise<Response> {
    await this.until(() => this.received.length > index)
    const response = this.received[index]
    if (response === undefined) {
      throw new Error(`no response ${index}: ${this.#failure?.message ?? 'timed out'}`)
    }
    return response
  }

  #tellListeners(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}

function decoder<T>(codec: Codec<T>): (bytes: Buffer) => T {
  return (bytes) => codec.decode(bytes)
}

function failureOf(code: status, message: string): Failure {
  return { code: status[code] ?? String(code), message }
}
