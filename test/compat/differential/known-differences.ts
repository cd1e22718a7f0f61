import type { Event, HashKVRequest, RangeRequest } from '../../../src/wire/index.js'
import type { Comparable } from './comparable.js'
import type { KnownState, KnownWatch } from './known-state.js'
import type { Call } from './operation.js'

type Tree = { readonly [field: string]: Comparable }

/**
 * Lists every way in which the oracle may differ from metastore, and why.
 * - Requests that crash the oracle are never sent: an unknown sort target, or a transaction that
 * deletes a key and then puts it with `ignore_value` or `ignore_lease`.
 * - The oracle has no RangeStream, so ours is compared with its Range.
 * - The oracle is always restarted gracefully. After SIGKILL, 3.4.23 can reapply, at a new
 * revision, a put that was in both its log and its database.
 */

/**
 * A deliberate change in behaviour between etcd 3.4.23 (the oracle) and 3.7.1 (the version
 * metastore implements).
 */
interface KnownDifference {
  readonly name: string
  readonly reason: string
  /**
   * Converts the oracle's response to that of 3.7.1. Returns the same object if it is unaffected.
   */
  readonly corrected?: (call: Call, answer: Comparable) => Comparable
  /** Whether this difference explains the mismatch between two responses. */
  readonly accepts?: (call: Call, oracle: Comparable, subject: Comparable) => boolean
}

const rejectionsInOrderOfChecking: readonly string[] = [
  'etcdserver: requested lease not found',
  'etcdserver: key not found',
  'etcdserver: mvcc: required revision has been compacted',
  'etcdserver: mvcc: required revision is a future revision',
]

const malformedPrefix = 'grpc: error unmarshalling request: '

/** Known differences in unary responses. */
export const knownDifferences: readonly KnownDifference[] = [
  {
    name: 'unknown-sort-order',
    reason: '3.4 ignores an unknown sort order; 3.7 rejects it',
    corrected: (call, answer) =>
      call.name === 'range' && (call.request as RangeRequest).sortOrder > 2 && !emptyKey(call)
        ? failure('INVALID_ARGUMENT', 'etcdserver: invalid sort option')
        : answer,
  },
  {
    name: 'first-of-two-rejections',
    reason:
      'a transaction with two errors: 3.4 checks all puts, then all ranges, and the previous ' +
      'key before the lease; 3.7 checks operations in order, and the lease first',
    accepts: (call, oracle, subject) =>
      call.name === 'txn' &&
      rejectionsInOrderOfChecking.includes(rejection(oracle)) &&
      rejectionsInOrderOfChecking.includes(rejection(subject)),
  },
  {
    name: 'first-of-two-rejections-of-a-put',
    reason: 'a put with an unknown lease and a missing previous key: 3.4 checks the key first',
    accepts: (call, oracle, subject) =>
      call.name === 'put' &&
      rejection(oracle) === 'etcdserver: key not found' &&
      rejection(subject) === 'etcdserver: requested lease not found',
  },
  {
    name: 'hash-revision',
    reason: '3.4 does not report the revision of a hash',
    corrected: (call, answer) =>
      call.name === 'hash kv' ? withResponse(answer, (of) => withHashRevision(call, of)) : answer,
  },
  {
    name: 'hash-of-a-compacted-revision',
    reason:
      '3.4 rejects the request; 3.7 caches the hashes of recent compactions and recomputes the latest',
    accepts: (call, oracle, subject) =>
      call.name === 'hash kv' &&
      rejection(oracle) === 'etcdserver: mvcc: required revision has been compacted' &&
      responseOf(subject)?.hashRevision === (call.request as HashKVRequest).revision,
  },
  {
    name: 'text-of-the-decoder',
    reason: 'the text of a decoding error depends on the protobuf library',
    accepts: (call, oracle, subject) =>
      call.name === 'malformed' &&
      [oracle, subject].every((answer) => rejection(answer).startsWith(malformedPrefix)),
  },
  {
    name: 'malformed-method-name',
    reason: "3.4's gRPC library returns ResourceExhausted for a path without a service",
    corrected: (call, answer) =>
      call.name === 'unknown method' && rejection(answer).startsWith('malformed method name')
        ? failure('UNIMPLEMENTED', rejection(answer))
        : answer,
  },
]

/** An etcd response that may change a moment later without any further request. */
export const hashBeforeRemoval = {
  name: 'hash-before-removal',
  reason:
    'etcd removes compacted rows after responding, and if no key is live at a revision it ' +
    'hashes the rows that remain so far; metastore hashes those that will remain',
  concerns: (call: Call): boolean => call.name === 'hash kv',
}

/** Events at the compacted revision that may be missing. */
export const lostAtCompaction = {
  name: 'lost-at-compaction',
  reason:
    '3.4 eventually drops a deletion at the compacted revision (compaction runs in the ' +
    "background) while 3.7 keeps it; both keep only a transaction's last change to a key",
  concerns(events: readonly Event[], index: number, watch: KnownWatch, oldRules: boolean): boolean {
    const event = events[index]
    if (event === undefined || event.kv.modRevision !== watch.compactedRevision) return false
    if (oldRules && event.type === 1) return true
    const { byteKey, modRevision } = event.kv
    return events
      .slice(index + 1)
      .some(({ kv }) => kv.byteKey === byteKey && kv.modRevision === modRevision)
  },
}

/** Whether a progress request gets a response once all events have been delivered. */
export const progressAnswered = {
  name: 'progress-always-answered',
  reason:
    '3.4 always responds; 3.7 only if the stream has watches and all are synced, which excludes ' +
    'a watch that was cancelled by compaction or starts at a future revision',
  concerns(stream: number, known: KnownState, oldRules: boolean): boolean {
    if (oldRules) return true
    const watches = [...known.watches].filter((watch) => watch.stream === stream)
    const upToDate = (watch: KnownWatch) =>
      !watch.compacted && watch.request.startRevision <= known.revision
    return watches.length > 0 && watches.every(upToDate)
  },
}

/** The response to a watch from a negative revision. Random runs never create one. */
export const negativeStart = {
  name: 'negative-start',
  reason:
    '3.4 creates the watch: -1 replays all history, and lower revisions are cancelled as compacted; ' +
    '3.7 refuses both',
  answer: {
    watchId: '-1',
    created: true,
    canceled: true,
    cancelReason: 'etcdserver: mvcc: required revision has been compacted',
  },
}

function emptyKey({ request }: Call): boolean {
  return (request as RangeRequest).key.length === 0
}

function failure(code: string, message: string): Comparable {
  return { failure: { code, message } }
}

function rejection(answer: Comparable): string {
  const { failure: found } = answer as Tree
  return found === undefined ? '' : String((found as Tree).message)
}

function responseOf(answer: Comparable): Tree | undefined {
  return (answer as Tree).response as Tree | undefined
}

function withHashRevision({ request }: Call, response: Tree): Comparable {
  const { revision } = request as HashKVRequest
  return { ...response, hashRevision: revision || ((response.header as Tree).revision ?? 0) }
}

function withResponse(answer: Comparable, change: (response: Tree) => Comparable): Comparable {
  const response = responseOf(answer)
  return response === undefined ? answer : { response: change(response) }
}
