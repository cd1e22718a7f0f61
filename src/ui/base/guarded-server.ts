import { CallError, Server } from './server.js'
import { isWrite } from './writes.js'

const failedPrecondition = 9

/**
 * The client of all views. It rejects writes in read-only mode, because an action can outlive the
 * control that started it, as when its dialog is still loading.
 */
export class GuardedServer extends Server {
  readonly #server: Server
  readonly #mayWrite: () => boolean

  constructor(server: Server, mayWrite: () => boolean) {
    // Only `server` sends requests.
    super(server.user, AbortSignal.abort())
    this.#server = server
    this.#mayWrite = mayWrite
  }

  override withReason(reason: string): Server {
    return new GuardedServer(this.#server.withReason(reason), this.#mayWrite)
  }

  override asImport(): Server {
    return new GuardedServer(this.#server.asImport(), this.#mayWrite)
  }

  override metrics(): Promise<string> {
    return this.#server.metrics()
  }

  override async call<Response>(
    path: string,
    request: object = {},
    signal?: AbortSignal,
  ): Promise<Response> {
    if (!this.#mayWrite() && isWrite(path, request)) {
      throw new CallError(failedPrecondition, 'the UI is in read-only mode; enable editing first')
    }
    return this.#server.call(path, request, signal)
  }
}
