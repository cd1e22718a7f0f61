/** gRPC status names. Each host maps them to its own status codes. */
export type StatusName =
  | 'Canceled'
  | 'Unknown'
  | 'InvalidArgument'
  | 'DeadlineExceeded'
  | 'NotFound'
  | 'AlreadyExists'
  | 'PermissionDenied'
  | 'ResourceExhausted'
  | 'FailedPrecondition'
  | 'Aborted'
  | 'OutOfRange'
  | 'Unimplemented'
  | 'Internal'
  | 'Unavailable'
  | 'DataLoss'
  | 'Unauthenticated'

interface CatalogueRow {
  readonly status: StatusName
  readonly message: string
}

/**
 * All errors that callers can receive: code, gRPC status and default message.
 *
 * Clients, including those of earlier metastore releases, recover the code from the exact message.
 * So etcd's messages must not change, and neither must any other default that a server sends as is.
 */
export const errorCatalogue = {
  'request-canceled': row('Canceled', 'etcdserver: request canceled'),
  'watch-canceled': row('Canceled', 'etcdserver: watch canceled'),
  'context-canceled': row('Canceled', 'context canceled'),
  'deadline-exceeded': row('DeadlineExceeded', 'context deadline exceeded'),
  'cluster-mismatch': row('FailedPrecondition', 'etcdserver: cluster ID mismatch'),
  'member-mismatch': row('FailedPrecondition', 'member ID mismatch'),
  'peer-url-exists': row('FailedPrecondition', 'etcdserver: Peer URLs already exists'),
  'too-many-learners': row('FailedPrecondition', 'etcdserver: too many learner members in cluster'),
  'not-a-learner': row('FailedPrecondition', 'etcdserver: can only promote a learner member'),
  'learner-not-ready': row(
    'FailedPrecondition',
    'etcdserver: can only promote a learner member which is in sync with leader',
  ),
  'member-removed': row(
    'FailedPrecondition',
    'the member has been permanently removed from the cluster',
  ),
  'member-name-exists': row('FailedPrecondition', 'member name is already in use'),
  'member-runs': row('FailedPrecondition', 'cannot replace a running member'),
  'lease-exists': row('FailedPrecondition', 'etcdserver: lease already exists'),
  // Not ResourceExhausted: etcd3 resends after that status, and then stops all its requests for 5 s.
  'too-many-leases': row('FailedPrecondition', 'the user has too many leases'),
  'bad-leader-transferee': row('FailedPrecondition', 'etcdserver: bad leader transferee'),
  'not-capable': row('FailedPrecondition', 'etcdserver: not capable'),
  'learner-refuses': row('FailedPrecondition', 'etcdserver: rpc not supported for learner'),
  'not-leader': row('FailedPrecondition', 'etcdserver: not leader'),
  'downgrade-under-way': row(
    'FailedPrecondition',
    'etcdserver: cluster has a downgrade job in progress',
  ),
  'no-cluster-version': row(
    'FailedPrecondition',
    'etcdserver: cluster version not found during downgrade',
  ),
  'auth-not-enabled': row('FailedPrecondition', 'etcdserver: authentication is not enabled'),
  'root-user-missing': row('FailedPrecondition', 'etcdserver: root user does not exist'),
  'root-role-missing': row('FailedPrecondition', 'etcdserver: root user does not have root role'),
  'user-exists': row('FailedPrecondition', 'etcdserver: user name already exists'),
  'user-not-found': row('FailedPrecondition', 'etcdserver: user name not found'),
  'role-exists': row('FailedPrecondition', 'etcdserver: role name already exists'),
  'role-not-found': row('FailedPrecondition', 'etcdserver: role name not found'),
  'role-not-granted': row('FailedPrecondition', 'etcdserver: role is not granted to the user'),
  'permission-not-granted': row(
    'FailedPrecondition',
    'etcdserver: permission is not granted to the role',
  ),
  'user-name-empty': row('InvalidArgument', 'etcdserver: user name is empty'),
  'role-name-empty': row('InvalidArgument', 'etcdserver: role name is empty'),
  'permission-not-given': row('InvalidArgument', 'etcdserver: permission not given'),
  'invalid-auth-management': row('InvalidArgument', 'etcdserver: invalid auth management'),
  'login-failed': row(
    'InvalidArgument',
    'etcdserver: authentication failed, invalid user ID or password',
  ),
  'auth-revision-old': row('InvalidArgument', 'etcdserver: revision of auth store is old'),
  'permission-denied': row('PermissionDenied', 'etcdserver: permission denied'),
  'reserved-key': row(
    'PermissionDenied',
    'keys that begin with __metastore/ are the records of topics: change them with metastore.v1.Topics',
  ),
  'invalid-auth-token': row('Unauthenticated', 'etcdserver: invalid auth token'),
  'no-password-user': row(
    'Unknown',
    'auth: authentication failed, password was given for no password user',
  ),
  'login-keys-unavailable': row('Unavailable', "the keys of the token's issuer are unavailable"),
  'no-signing-key': row('Unknown', 'auth: token signing attempted with verify-only key'),
  'password-too-long': row('Unknown', 'bcrypt: password length exceeds 72 bytes'),
  'unknown-alarm': row('InvalidArgument', 'unknown alarm'),
  'malformed-downgrade-version': row(
    'InvalidArgument',
    'etcdserver: wrong downgrade target version format',
  ),
  'invalid-downgrade-version': row(
    'InvalidArgument',
    'etcdserver: invalid downgrade target version',
  ),
  'duplicate-key': row('InvalidArgument', 'etcdserver: duplicate key given in txn request'),
  'invalid-sort-option': row('InvalidArgument', 'etcdserver: invalid sort option'),
  'key-not-provided': row('InvalidArgument', 'etcdserver: key is not provided'),
  'key-not-found': row('InvalidArgument', 'etcdserver: key not found'),
  'lease-provided': row('InvalidArgument', 'etcdserver: lease is provided'),
  'value-provided': row('InvalidArgument', 'etcdserver: value is provided'),
  'request-too-large': row('InvalidArgument', 'etcdserver: request is too large'),
  'too-many-operations': row('InvalidArgument', 'etcdserver: too many operations in txn request'),
  'member-urls-invalid': row('InvalidArgument', 'etcdserver: given member URLs are invalid'),
  'member-not-found': row('NotFound', 'etcdserver: member not found'),
  'lease-not-found': row('NotFound', 'etcdserver: requested lease not found'),
  'invalid-reason': row('InvalidArgument', 'invalid reason'),
  'no-records': row('InvalidArgument', 'an append has at least one record'),
  'invalid-topic': row('InvalidArgument', 'invalid topic'),
  'topic-exists': row('AlreadyExists', 'topic already exists'),
  'topic-not-found': row('NotFound', 'topic not found'),
  'reserved-prefix-in-use': row(
    'FailedPrecondition',
    'the prefix __metastore/ is required for topics but contains other keys',
  ),
  'invalid-revision': row('InvalidArgument', 'invalid revision'),
  'rollback-conflict': row('FailedPrecondition', 'keys have changed since the preview'),
  'rollback-too-large': row('FailedPrecondition', 'rollback is too large'),
  'scan-too-large': row('FailedPrecondition', 'transaction scans too much'),
  'invalid-user-change': row('InvalidArgument', 'invalid user change'),
  'team-not-trusted': row('FailedPrecondition', "a team's owners may know the user's login"),
  'owner-limit': row('FailedPrecondition', 'the team has reached a limit'),
  'invalid-rule': row('InvalidArgument', 'invalid rule'),
  'rule-not-found': row('NotFound', 'the prefix has no such rule'),
  'schema-violation': row('InvalidArgument', 'the settings would not match the schema'),
  'schema-check-failed': row(
    'InvalidArgument',
    'the settings cannot be checked against the schema',
  ),
  'schema-conflict': row('Aborted', 'the settings kept changing during validation'),
  // Not ResourceExhausted: etcd3 resends after that status, and then suspends all its requests.
  'prefix-quota-exceeded': row('FailedPrecondition', 'the quota of the prefix is exceeded'),
  'prefix-queue-full': row('FailedPrecondition', 'too many writes are waiting for the prefix'),
  'too-few-brokers': row('FailedPrecondition', 'not enough brokers'),
  'too-many-replicas': row('FailedPrecondition', 'too many partition replicas on a broker'),
  'broker-in-use': row('FailedPrecondition', 'broker still hosts partitions'),
  'partition-failed': row('Unavailable', 'partition failed to start'),
  // Not Unavailable: retrying does not help until an operator acts.
  'partition-data-lost': row('DataLoss', 'the partition has lost data and cannot be rebuilt'),
  'partition-not-lost': row('FailedPrecondition', 'the partition has no data loss to accept'),
  'partition-leaderless': row('Unavailable', 'the partition has no leader'),
  'partition-not-found': row('NotFound', 'the partition has no replica on this member'),
  'offset-out-of-range': row('OutOfRange', 'the partition has no such offset yet'),
  'sequence-out-of-order': row('FailedPrecondition', 'producer sequence number is out of order'),
  compacted: row('OutOfRange', 'etcdserver: mvcc: required revision has been compacted'),
  'future-revision': row('OutOfRange', 'etcdserver: mvcc: required revision is a future revision'),
  'time-not-recorded': row('OutOfRange', 'the time precedes all recorded times'),
  'lease-ttl-too-large': row('OutOfRange', 'etcdserver: too large lease TTL'),
  'no-space': row('ResourceExhausted', 'etcdserver: mvcc: database space exceeded'),
  'too-many-requests': row('ResourceExhausted', 'etcdserver: too many requests'),
  // Not ResourceExhausted: the write was applied, and etcd3 resends after that status.
  'response-too-large': row(
    'OutOfRange',
    'the write was done, but its response is too large: read fewer keys in it',
  ),
  'leader-changed': row('Unavailable', 'etcdserver: leader changed'),
  'no-leader': row('Unavailable', 'etcdserver: no leader'),
  'request-timed-out': row('Unavailable', 'etcdserver: request timed out'),
  'leader-failed': row(
    'Unavailable',
    'etcdserver: request timed out, possibly due to previous leader failure',
  ),
  'unhealthy-cluster': row('Unavailable', 'etcdserver: unhealthy cluster'),
  'server-stopped': row('Unavailable', 'etcdserver: server stopped'),
  unimplemented: row('Unimplemented', 'not implemented'),
  'cluster-corrupt': row('DataLoss', 'etcdserver: corrupt cluster'),
  'too-few-started-members': row(
    'Unknown',
    'etcdserver: re-configuration failed due to not enough started members',
  ),
  'unknown-method': row('Unknown', 'etcdserver: unknown method'),
  'session-expired': row('Unknown', 'mutex: session is expired'),
  'not-elected': row('Unknown', 'election: not leader'),
  'nobody-elected': row('Unknown', 'election: no leader'),
  'recipe-failed': row('Unknown', 'lock or election request failed'),
  'malformed-message': row('Internal', 'malformed protobuf message'),
  'configuration-invalid': row('InvalidArgument', 'invalid configuration'),
  'data-directory-unusable': row('FailedPrecondition', 'data directory cannot be used'),
  'program-too-old': row('FailedPrecondition', 'data requires a newer version of metastore'),
  'log-corrupt': row('DataLoss', 'write-ahead log is damaged'),
  'data-lost': row('DataLoss', 'member data is lost'),
  'bootstrap-mismatch': row('FailedPrecondition', 'peers belong to another bootstrap'),
  'data-corrupt': row('DataLoss', 'stored data is damaged'),
  'disk-failed': row('Internal', 'disk failed'),
  'backup-not-found': row('NotFound', 'the backup file does not exist'),
  'backup-denied': row('PermissionDenied', 'access to the backup location was denied'),
  'backup-unreachable': row('Unavailable', 'the backup location cannot be reached'),
  'backup-key': row('FailedPrecondition', 'the backup key is missing or wrong'),
  'backup-failed': row('Internal', 'the backup location cannot be read or written'),
  'invariant-violated': row('Internal', 'invariant violated'),
  'address-unusable': row('FailedPrecondition', 'cannot listen on the address'),
  'unknown-service': row('NotFound', 'unknown service'),
  unreachable: row('Unavailable', 'no server can be reached'),
  'tls-failed': row('Unavailable', 'the TLS handshake failed'),
  'connection-lost': row('Unavailable', 'the connection to the server was lost'),
  'password-not-renewed': row('Unauthenticated', 'the password or token has not been renewed'),
  'client-closed': row('Canceled', 'the client is closed'),
  'internal-error': row('Internal', 'internal error in the server or a proxy'),
  'server-failed': row('Unknown', 'unrecognized server error'),
  'revision-mismatch': row('FailedPrecondition', 'key was modified concurrently'),
  'force-required': row('FailedPrecondition', 'the change would overwrite or delete other keys'),
  'rules-left-behind': row('FailedPrecondition', 'a schema or quota would stay on the old name'),
  'value-unreadable': row('DataLoss', 'value cannot be decoded'),
} as const satisfies Record<string, CatalogueRow>

/**
 * The `code` of a `MetastoreError`, such as `lease-not-found`. Codes are stable across releases, so
 * match on them rather than on messages.
 */
export type ErrorCode = keyof typeof errorCatalogue

function row(status: StatusName, message: string): CatalogueRow {
  return { status, message }
}
