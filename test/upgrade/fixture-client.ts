import type { MethodDescriptor } from '../../src/net/rpc/method.js'
import { AuthService, KvService } from '../../src/wire/generated/services.js'
import type { MessageCodec } from '../../src/wire/index.js'
import { RawClient } from '../support/raw-client.js'

/** A gRPC client that fills in default fields. It works with every release. */
export class FixtureClient extends RawClient implements Disposable {
  send<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request> = {},
  ): Promise<Response> {
    return this.call(method, complete(method, fields))
  }

  /** Returns the name of the request's gRPC status, such as `OK` or `OUT_OF_RANGE`. */
  async statusOf<Request, Response>(
    method: MethodDescriptor<Request, Response>,
    fields: Partial<Request> = {},
  ): Promise<string> {
    const result = await this.unary(method, complete(method, fields))
    return 'failure' in result ? result.failure.code : 'OK'
  }

  /** Returns the new revision. */
  async put(key: string | Buffer, value: string | Buffer, lease = 0n): Promise<number> {
    const request = { key: Buffer.from(key), value: Buffer.from(value), lease }
    return (await this.send(KvService.put, request)).header.revision
  }

  /** Authenticates later requests as `name`, and returns the token. */
  async logIn(name: string): Promise<string> {
    this.metadata.remove('token')
    const { token } = await this.send(AuthService.authenticate, {
      name,
      password: passwordOf(name),
    })
    this.metadata.set('token', token)
    return token
  }

  async acceptsToken(token: string): Promise<boolean> {
    this.metadata.set('token', token)
    return (await this.statusOf(KvService.range, { key: Buffer.from('a') })) === 'OK'
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

export function passwordOf(user: string): string {
  return `${user}-password`
}

function complete<Request>(
  method: MethodDescriptor<Request, unknown>,
  fields: Partial<Request>,
): Request {
  return (method.request as MessageCodec<Request>).create(fields)
}
