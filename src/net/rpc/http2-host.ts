import type { Socket } from 'node:net'
import { BaseHost, type HostOptions } from './host.js'
import { Http2Server, type Http2ServerOptions } from './http2-server.js'

export type Http2HostOptions = HostOptions & Omit<Http2ServerOptions, 'hasMemoryBudget'>

/** A host built on the built-in HTTP/2 server. */
export class Http2Host extends BaseHost {
  readonly #server: Http2Server

  constructor(options: Http2HostOptions) {
    super(options)
    const hasMemoryBudget = options.responseMemory !== undefined
    this.#server = new Http2Server({ ...options, hasMemoryBudget }, this.callStarter, this.web)
  }

  protected override serve(socket: Socket): void {
    this.#server.serve(socket)
  }

  protected override drain(): void {
    this.#server.drain()
  }

  protected override release(): void {
    this.#server.release()
  }
}
