import { excerpt } from '../../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../../base/errors/errors.js'
import type { CallStatus } from '../../net/rpc/call-context.js'
import {
  errorCodeOf,
  incompatiblePeer,
  isFromFirstRelease,
  isStillStarting,
} from './compatibility.js'

/**
 * - `starting`: the peer's store is not open yet.
 * - `incompatible`: the peer runs the first release.
 * - `member-runs`: a leader has recently heard from the member that was to be replaced.
 * - `permission-denied`: the caller may not join at its peer URLs.
 * - `unavailable`: no response, or any other rejection.
 */
type Kind = 'starting' | 'incompatible' | 'member-runs' | 'permission-denied' | 'unavailable'

/** Why a Describe request has failed. */
export interface DescribeFailure {
  readonly kind: Kind
  /** For display only. */
  readonly reason: string
}

export class DescribeError extends MetastoreError {
  readonly failure: DescribeFailure

  /** @param outcome the status of the request, or why it has none */
  constructor(url: string, outcome: CallStatus | string) {
    const failure = classify(outcome)
    super('no-leader', `${excerpt(url)}: ${failure.reason}`)
    this.failure = failure
  }
}

/** Also accepts an error from before the request was sent, such as for an invalid URL. */
export function describeFailureOf(error: unknown): DescribeFailure {
  return error instanceof DescribeError ? error.failure : classify(messageOf(error))
}

function classify(outcome: CallStatus | string): DescribeFailure {
  if (typeof outcome === 'string') return { kind: 'unavailable', reason: outcome }
  const reason = outcome.message
  if (isFromFirstRelease(outcome)) return { kind: 'incompatible', reason: incompatiblePeer }
  if (isStillStarting(outcome)) return { kind: 'starting', reason }
  const errorCode = errorCodeOf(outcome)
  const isKnown = errorCode === 'member-runs' || errorCode === 'permission-denied'
  return { kind: isKnown ? errorCode : 'unavailable', reason }
}
