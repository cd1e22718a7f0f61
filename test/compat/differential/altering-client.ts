import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import { RawClient, type RawStream, type UnaryResult } from '../../support/raw-client.js'

/** Alters the responses of one method. */
export interface Alteration<Response> {
  readonly method: MethodDescriptor<unknown, Response>
  /** Returns the same object if there is nothing to change. */
  readonly change: (response: Response) => Response
  /** Replaces the error message. */
  readonly failure?: string
}

/** A client that alters responses, to test that the comparison detects it. */
export class AlteringClient extends RawClient {
  readonly #alteration: Alteration<unknown>

  constructor(endpoint: string, alteration: Alteration<unknown>) {
    super(endpoint)
    this.#alteration = alteration
  }

  override async unary<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    request: Request,
  ): Promise<UnaryResult<Response>> {
    const answer = await super.unary(this.#changed(method), request)
    if ('response' in answer || method.path !== this.#alteration.method.path) return answer
    const message = this.#alteration.failure ?? answer.failure.message
    return { failure: { code: answer.failure.code, message } }
  }

  override open<Request, Response>(
    method: MethodDescriptor<Request, Response>,
  ): RawStream<Request, Response> {
    return super.open(this.#changed(method))
  }

  #changed<Request, Response>(
    method: MethodDescriptor<Request, Response>,
  ): MethodDescriptor<Request, Response> {
    if (method.path !== this.#alteration.method.path) return method
    const { name, encode, decode } = method.response
    const decodeAndChange = (bytes: Uint8Array) =>
      this.#alteration.change(decode(bytes)) as Response
    return { ...method, response: { name, encode, decode: decodeAndChange } }
  }
}
