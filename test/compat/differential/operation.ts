import type { MethodDescriptor } from '../../../src/net/rpc/method.js'
import type { RangeRequest, WatchCreateRequest } from '../../../src/wire/index.js'

/** A unary request. */
export interface Call {
  readonly kind: 'call'
  readonly name: string
  readonly method: MethodDescriptor<unknown, unknown>
  readonly request: unknown
}

/** One step of a run, applied to every server. */
export type Operation =
  | Call
  | { readonly kind: 'keep-alive'; readonly leaseId: bigint }
  /** The merged RangeStream chunks must equal etcd's Range response. */
  | { readonly kind: 'range-stream'; readonly request: RangeRequest }
  /** Grants a lease with a server-assigned ID, inspects it and revokes it. */
  | { readonly kind: 'unnamed-lease'; readonly ttl: number }
  | {
      readonly kind: 'watch-create'
      readonly stream: number
      readonly request: WatchCreateRequest
    }
  | { readonly kind: 'watch-cancel'; readonly stream: number; readonly watchId: bigint }
  | { readonly kind: 'watch-progress'; readonly stream: number }
  /** Closes a watch stream. The next watch created on it opens a new one. */
  | { readonly kind: 'watch-close'; readonly stream: number }
  /** Restarts every server on its existing data. `hard` skips the graceful shutdown. */
  | { readonly kind: 'restart'; readonly hard: boolean }
  /** Waits until every watch has delivered all its events, and compares them. */
  | { readonly kind: 'quiet' }

export function call<Request, Response>(
  name: string,
  method: MethodDescriptor<Request, Response>,
  request: Request,
): Call {
  return { kind: 'call', name, method, request }
}
