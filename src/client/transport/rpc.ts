import type { CancelSignal } from '../../base/async/cancel-signal.js'
import type { ProcessRef } from '../../base/time/process-ref.js'
import type { MessageCodec } from '../../wire/index.js'

export interface Method<Request, Response> {
  /** For example, `/etcdserverpb.Maintenance/Status`. */
  readonly path: string
  readonly request: MessageCodec<Request>
  readonly response: MessageCodec<Response>
}

export interface RpcOptions {
  readonly signal?: CancelSignal | undefined
  /** Recorded with the revision that the request creates. */
  readonly reason?: string | undefined
  /** Records that revision as an import. */
  readonly isImport?: boolean | undefined
  /** The request is idempotent, so it can be retried if the response is lost. */
  readonly repeatable?: boolean
  /** A repeatable request that changes nothing, so it can also leave a frozen member early. */
  readonly isRead?: boolean
  /** If false, a member without a leader responds too. Default: true. */
  readonly needsLeader?: boolean
  /** How long the server is expected to hold the request. Extends the client's timeout. */
  readonly waitMs?: number
  /** Called after each failed attempt that the connection will repeat. */
  readonly onRetry?: (error: unknown) => void
  /** For a method that streams its responses: receives each one, still encoded. Must not throw. */
  readonly onMessage?: (bytes: Buffer) => void
}

/** Calls any gRPC method, over the network or in process. */
export interface Rpc {
  /** The servers that requests go to. */
  readonly endpoints: readonly string[]
  /** Returns the first response once the request has succeeded. Unless it is `repeatable`, it is retried only if it had no effect. */
  call<Request, Response>(
    method: Method<Request, Response>,
    request: Partial<Request>,
    options?: RpcOptions,
  ): Promise<Response>
  /**
   * Connects to one endpoint with the same credentials. The caller must close the result.
   * @throws MetastoreError `configuration-invalid`
   */
  at(endpoint: string): Rpc & { close(): void }
}

/** Makes pending requests of `rpc` keep the process alive. */
export function rpcWithProcessRef(processRef: ProcessRef, rpc: Rpc): Rpc {
  return {
    endpoints: rpc.endpoints,
    call: (method, request, options) => processRef.during(rpc.call(method, request, options)),
    at(endpoint) {
      const other = rpc.at(endpoint)
      return { ...rpcWithProcessRef(processRef, other), close: () => other.close() }
    },
  }
}
