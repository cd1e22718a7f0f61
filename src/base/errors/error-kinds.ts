// Decides, for client and server, which errors are worth a retry. The rules follow etcd's Go client.

import type { ErrorCode } from './error-catalogue.js'
import { hasCode, MetastoreError } from './errors.js'

/**
 * - `unavailable`: a server or the network is down. Even a single request retries, if that is safe.
 * - `temporary`: overload, a timeout or a cancellation by the server. A single request reports it,
 *   and long-lived objects retry after a delay.
 * - `credentials`: temporary or final, depending on how the client authenticates.
 * - `final`: the same request fails again until someone changes it or the cluster.
 */
type ErrorKind = 'unavailable' | 'temporary' | 'credentials' | 'final'

/** How a client authenticates. `token` is a fixed token that the client cannot renew. */
export type Credentials = 'password' | 'certificate' | 'token' | 'none'

const kinds: Readonly<Record<ErrorCode, ErrorKind>> = {
  'partition-failed': 'unavailable',
  'partition-leaderless': 'unavailable',
  'leader-changed': 'unavailable',
  'no-leader': 'unavailable',
  'request-timed-out': 'unavailable',
  'leader-failed': 'unavailable',
  'unhealthy-cluster': 'unavailable',
  'server-stopped': 'unavailable',
  unreachable: 'unavailable',
  // Another member may still have the keys.
  'login-keys-unavailable': 'unavailable',
  // As in Go: the certificate may be replaced, or the next server may have a valid one.
  'tls-failed': 'unavailable',
  'connection-lost': 'unavailable',
  'backup-unreachable': 'unavailable',
  'request-canceled': 'temporary',
  'watch-canceled': 'temporary',
  'context-canceled': 'temporary',
  'internal-error': 'temporary',
  'deadline-exceeded': 'temporary',
  'not-capable': 'temporary',
  'not-leader': 'temporary',
  'too-many-requests': 'temporary',
  'schema-conflict': 'temporary',
  'prefix-queue-full': 'temporary',
  'password-not-renewed': 'temporary',
  'user-name-empty': 'credentials',
  'auth-revision-old': 'credentials',
  'invalid-auth-token': 'credentials',
  'cluster-mismatch': 'final',
  'member-mismatch': 'final',
  'peer-url-exists': 'final',
  'too-many-learners': 'final',
  'not-a-learner': 'final',
  'learner-not-ready': 'final',
  'member-removed': 'final',
  'member-name-exists': 'final',
  'member-runs': 'final',
  'lease-exists': 'final',
  'too-many-leases': 'final',
  'bad-leader-transferee': 'final',
  'learner-refuses': 'final',
  'downgrade-under-way': 'final',
  'no-cluster-version': 'final',
  'auth-not-enabled': 'final',
  'root-user-missing': 'final',
  'root-role-missing': 'final',
  'user-exists': 'final',
  'user-not-found': 'final',
  'role-exists': 'final',
  'role-not-found': 'final',
  'role-not-granted': 'final',
  'permission-not-granted': 'final',
  'role-name-empty': 'final',
  'permission-not-given': 'final',
  'invalid-auth-management': 'final',
  'login-failed': 'final',
  'permission-denied': 'final',
  'reserved-key': 'final',
  'no-password-user': 'final',
  'no-signing-key': 'final',
  'password-too-long': 'final',
  'unknown-alarm': 'final',
  'malformed-downgrade-version': 'final',
  'invalid-downgrade-version': 'final',
  'duplicate-key': 'final',
  'invalid-sort-option': 'final',
  'key-not-provided': 'final',
  'key-not-found': 'final',
  'lease-provided': 'final',
  'value-provided': 'final',
  'request-too-large': 'final',
  'too-many-operations': 'final',
  'member-urls-invalid': 'final',
  'member-not-found': 'final',
  'lease-not-found': 'final',
  'invalid-reason': 'final',
  'no-records': 'final',
  'invalid-topic': 'final',
  'topic-exists': 'final',
  'topic-not-found': 'final',
  'reserved-prefix-in-use': 'final',
  'invalid-revision': 'final',
  'rollback-conflict': 'final',
  'rollback-too-large': 'final',
  'scan-too-large': 'final',
  'invalid-user-change': 'final',
  'team-not-trusted': 'final',
  'owner-limit': 'final',
  'invalid-rule': 'final',
  'rule-not-found': 'final',
  'schema-violation': 'final',
  'schema-check-failed': 'final',
  'prefix-quota-exceeded': 'final',
  'too-few-brokers': 'final',
  'too-many-replicas': 'final',
  'broker-in-use': 'final',
  'partition-data-lost': 'final',
  'partition-not-lost': 'final',
  'partition-not-found': 'final',
  'offset-out-of-range': 'final',
  'sequence-out-of-order': 'final',
  compacted: 'final',
  'future-revision': 'final',
  'time-not-recorded': 'final',
  'lease-ttl-too-large': 'final',
  'no-space': 'final',
  'response-too-large': 'final',
  unimplemented: 'final',
  'cluster-corrupt': 'final',
  'too-few-started-members': 'final',
  'unknown-method': 'final',
  'session-expired': 'final',
  'not-elected': 'final',
  'nobody-elected': 'final',
  'recipe-failed': 'final',
  'malformed-message': 'final',
  'configuration-invalid': 'final',
  'data-directory-unusable': 'final',
  'program-too-old': 'final',
  'log-corrupt': 'final',
  'data-lost': 'final',
  'bootstrap-mismatch': 'final',
  'data-corrupt': 'final',
  'disk-failed': 'final',
  'backup-not-found': 'final',
  'backup-denied': 'final',
  'backup-key': 'final',
  'backup-failed': 'final',
  'invariant-violated': 'final',
  'address-unusable': 'final',
  'unknown-service': 'final',
  'client-closed': 'final',
  'server-failed': 'final',
  'revision-mismatch': 'final',
  'force-required': 'final',
  'rules-left-behind': 'final',
  'value-unreadable': 'final',
}

function kindOf(error: unknown): ErrorKind {
  return error instanceof MetastoreError ? kinds[error.detail ?? error.code] : 'final'
}

/** Whether a request that is safe to repeat should be sent again within its timeout. */
export function isUnavailable(error: unknown): boolean {
  return kindOf(error) === 'unavailable'
}

/**
 * Whether a long-lived object should retry after a delay. The failed request may have been applied.
 * Check your own signal first, because aborting it also causes a temporary error.
 *
 * Only the connection passes `credentials`. It retries the authentication errors that are
 * temporary, so those that reach its callers are final.
 */
export function isTemporary(error: unknown, credentials: Credentials = 'none'): boolean {
  const kind = kindOf(error)
  return kind === 'credentials' ? isStaleAuth(error, credentials) : kind !== 'final'
}

/**
 * Whether a request was rejected, without effect, for authentication state that is out of date.
 * A password user logs in again first. A certificate user has no token and just resends: the
 * permissions changed while the request was in flight.
 */
export function isStaleAuth(error: unknown, credentials: Credentials): boolean {
  if (credentials === 'password') return kindOf(error) === 'credentials'
  return credentials === 'certificate' && hasCode(error, 'auth-revision-old')
}

/**
 * Whether an operation that threw `error` may succeed later, as after an outage or overload. A
 * write may have been applied despite the error.
 */
export function isTemporaryError(error: unknown): boolean {
  return isTemporary(error)
}
