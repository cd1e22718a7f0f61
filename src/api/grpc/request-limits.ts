import { MemoryBudget } from '../../base/budgets/memory-budget.js'
import type { Codec } from '../../base/encoding/bytes.js'
import { MetastoreError } from '../../base/errors/errors.js'
import type { Clock } from '../../base/time/clock.js'
import { clientOf } from '../../net/rpc/client-id.js'
import { inProcessPeer } from '../../net/rpc/in-process-peer.js'
import type { MethodDescriptor, Route } from '../../net/rpc/method.js'
import { BodyBudget } from '../../net/rpc/requests/body-budget.js'
import { RequestBody } from '../../net/rpc/requests/request-body.js'
import {
  type RequestLimits,
  type Sender,
  smallRequestBytes,
} from '../../net/rpc/requests/request-limits.js'
import { maxTxnElements, type Store } from '../../store/index.js'
import {
  AuthService,
  KeysService,
  KvService,
  TopicsService,
} from '../../wire/generated/services.js'
import { BoundedReader, type MessageCodec, type ReadBounds } from '../../wire/index.js'
import { requireSession } from './certificate-gate.js'
import { credentialsOf } from './permissions.js'

export interface RequestLimitOptions {
  /** Undefined while the member has none, and so knows no users. */
  readonly store: Store | undefined
  /** `--max-txn-ops`. Default: 128. */
  readonly maxTxnOps?: number | undefined
  readonly clock: Clock
  readonly budget?: MemoryBudget | undefined
}

type Method = MethodDescriptor<unknown, unknown>

/** Fits 4,096 waiting requests, and what arrives before their windows have narrowed. */
const minUnreservedBytes = 88 * 1024 * 1024
/** For logins, and for streams, which outlive their token and report that in a response. */
const generousAnonymousBytes = 64 * 1024
const maxAppendRecords = 262_144
const maxListElements = 65_536

/** Adds the limits that apply to each request before it is decoded. */
export function withRequestLimits(routes: readonly Route[], options: RequestLimitOptions): Route[] {
  const { clock } = options
  const memory = (options.budget ?? new MemoryBudget(clock)).requests
  const maxUnreservedBytes = Math.max(minUnreservedBytes, 2 * memory.capacity)
  const budget = new BodyBudget({ memory, clock, maxUnreservedBytes })
  return routes.map((route) => {
    const { method } = route
    const limits: RequestLimits = {
      openBody: (sender, listener) =>
        new RequestBody(budget, {
          ...listener,
          peer: sender.peer,
          client: limits.clientOf(sender),
        }),
      watchUploads: ({ peer }) => budget.watchUploads(peer),
      ...elementLimits(method, options),
      ...(options.store ? senderLimits(method, options.store) : unidentifiedSenders),
    }
    return { ...route, method: { ...method, limits, request: boundedCodec(method, limits) } }
  })
}

function elementLimits(
  { path }: Method,
  { maxTxnOps = 0 }: RequestLimitOptions,
): Pick<RequestLimits, 'maxElements' | 'tooManyElements'> {
  if (path === KvService.txn.path) {
    return {
      maxElements: maxTxnElements(maxTxnOps),
      tooManyElements: () => new MetastoreError('too-many-operations'),
    }
  }
  return {
    maxElements: path === TopicsService.append.path ? maxAppendRecords : maxListElements,
    tooManyElements: () => new MetastoreError('request-too-large'),
  }
}

type SenderLimits = Pick<
  RequestLimits,
  'anonymousBytes' | 'rejection' | 'finalRejection' | 'clientOf'
>

const unidentifiedSenders: SenderLimits = {
  anonymousBytes: smallRequestBytes,
  clientOf: ({ peer }) => clientOf(peer, undefined),
  rejection: () => undefined,
  finalRejection: async () => undefined,
}

function senderLimits({ path, kind }: Method, store: Store): SenderLimits {
  const { auth } = store
  const isLogin = path === AuthService.authenticate.path
  const currentRejection = (sender: Sender) => {
    const error = authenticationError(store, sender)
    return error !== undefined && isLogin ? new MetastoreError('login-failed') : error
  }
  const catchUp = (sender: Sender) => {
    const credentials = credentialsOf(sender)
    const caller = auth.identify(() => credentials)
    return auth.catchUp(caller, () => credentials.token, {})
  }
  return {
    anonymousBytes: isLogin || kind === 'bidi-stream' ? generousAnonymousBytes : smallRequestBytes,
    clientOf(sender) {
      if (authenticationError(store, sender) !== undefined) return undefined
      return clientOf(
        sender.peer,
        auth.identify(() => credentialsOf(sender)),
      )
    },
    rejection(sender) {
      const error = currentRejection(sender)
      return error !== undefined && catchUp(sender) === undefined ? error : undefined
    },
    async finalRejection(sender) {
      await catchUp(sender)
      return currentRejection(sender)
    },
  }
}

function authenticationError(store: Store, sender: Sender): MetastoreError | undefined {
  if (sender.peer === inProcessPeer) return undefined
  try {
    const caller = store.auth.identify(() => credentialsOf(sender))
    if (sender.peer.lacksCertificate) requireSession(store, caller)
    else store.auth.require('user', { caller })
    return undefined
  } catch (thrown) {
    if (thrown instanceof MetastoreError) return thrown
    throw thrown
  }
}

/** A request has at most this many scalar fields outside its lists. */
const maxSingularValues = 64

function boundedCodec({ path, request }: Method, limits: RequestLimits): Codec<unknown> {
  const { maxElements, tooManyElements } = limits
  // An operation takes two messages, and an operation or compare has up to five counted values.
  const isTxn = path === KvService.txn.path || path === KeysService.import.path
  const bounds: ReadBounds = {
    maxMessages: (isTxn ? 2 : 1) * maxElements + 1,
    maxValues: (isTxn ? 5 : 1) * maxElements + maxSingularValues,
    exceeded: tooManyElements,
  }
  // Requests are generated messages, unless they are passed on unparsed.
  if (!('read' in request)) return request
  const { decode, read } = request as MessageCodec<unknown>
  return {
    ...request,
    // An element takes at least one byte, so shorter messages need no counting.
    decode: (bytes) =>
      bytes.length <= maxElements ? decode(bytes) : read(new BoundedReader(bytes, bounds)),
  }
}
