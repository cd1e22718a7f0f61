import type { ErrorCode } from '../../src/base/errors/error-catalogue.js'

/** One Markdown sentence for each error code whose default message does not explain itself. */
export const errorMeanings: Readonly<Partial<Record<ErrorCode, string>>> = {
  'address-unusable': 'A listen address is already in use, is not local, or is not permitted.',
  'auth-revision-old':
    'Users or roles changed after the token was issued, so the client must authenticate again.',
  'backup-denied':
    'The credentials for a backup directory or bucket are missing, wrong or lack a permission.',
  'backup-failed':
    'A backup directory or bucket failed, for example because it is full or does not exist.',
  'backup-not-found': 'The backup directory or bucket has no file with that name.',
  'backup-unreachable': 'The S3 server is down, overloaded or does not respond.',
  'bad-leader-transferee': 'The target of a leadership transfer is not a voting member.',
  'broker-in-use': 'The broker cannot be removed while partitions are assigned to it.',
  'cluster-corrupt': 'A CORRUPT alarm is active, and writes are rejected until it is disarmed.',
  'cluster-mismatch': 'The other side belongs to a different cluster, for example after a restore.',
  compacted: 'The requested revision is older than the last compaction, so its history is gone.',
  'configuration-invalid': 'A flag or option is invalid or conflicts with another one.',
  'connection-lost':
    'The connection broke during the request, so a write may or may not have been applied.',
  'context-canceled': 'The caller canceled the request or disconnected.',
  'data-corrupt': 'Stored data failed a checksum or consistency check.',
  'data-directory-unusable':
    'The data directory cannot be opened, for example because it is locked or not writable.',
  'data-lost': 'The member has run before, but its local data is missing or incomplete.',
  'bootstrap-mismatch':
    "The member's data and that of its peers come from different bootstraps of the cluster.",
  'deadline-exceeded': 'The request did not finish before its deadline.',
  'disk-failed': 'A disk read or write returned an I/O error.',
  'duplicate-key': 'A transaction branch modifies the same key more than once.',
  'future-revision':
    'The requested revision is greater than the current revision, or the time is in the future.',
  'invalid-user-change':
    'The name, login, access or ownership of a user is malformed or conflicts with its roles.',
  'team-not-trusted':
    "The access is outside the prefix whose owner set the user's login. Use another user, or `--trust-team`.",
  'owner-limit': 'An owner would exceed a limit on the users, permissions or rules of its team.',
  'invalid-rule': 'The prefix, schema or quota of a rule is malformed or exceeds a limit.',
  'prefix-queue-full':
    'Too many writes wait for the write rate or the schema check of a prefix. Nothing was changed, so it is safe to retry.',
  'prefix-quota-exceeded':
    'The values and history under a prefix would exceed its quota. Other prefixes are not affected.',
  'too-many-leases':
    'The user has its [share of leases](../operations/tls-and-auth.md#leases). Other users are not affected.',
  'rollback-conflict':
    'Nothing was changed. Review the new diff, then [roll back](../guides/history.md#rollback) again.',
  'rollback-too-large':
    'Nothing was changed. [Roll back](../guides/history.md#rollback) smaller prefixes one at a time.',
  'scan-too-large':
    'Nothing was changed. A transaction that can write exceeds a [scan limit](limits.md#scans-in-a-write). Use fewer or smaller ranges, or read them in a separate request.',
  'schema-check-failed':
    'The settings under a prefix with a schema exceed a limit on their size or on the time or memory of a check.',
  'schema-conflict':
    'Other writes to a prefix with a schema came first on every attempt. Nothing was changed, so it is safe to retry.',
  'schema-violation':
    'The write would leave a prefix invalid under its stored schema, so nothing was changed.',
  'time-not-recorded':
    'The time precedes the first revision with a [recorded time](../guides/history.md). Use a revision instead.',
  'invalid-auth-management':
    'The change would remove the root user or its root role while authentication is enabled.',
  'invalid-auth-token':
    'The token is unknown, malformed or expired, so the client must authenticate again.',
  'invalid-downgrade-version':
    'The cluster cannot be downgraded from its current version to the requested one.',
  'invalid-reason': 'The reason for a write is longer than 1 KiB or is not valid UTF-8.',
  'invalid-topic': 'The topic name or one of its settings is missing or invalid.',
  'invariant-violated': 'An internal consistency check failed, which indicates a bug in metastore.',
  'rules-left-behind':
    'Nothing was moved. `metastore mv` prints the commands that also move rules.',
  'force-required':
    'A move would overwrite keys, or a copy would prune most of its destination. Nothing was changed.',
  'key-not-found':
    'A put with `ignoreValue` or `ignoreLease`, or a comparison, copy or move, refers to keys that do not exist.',
  'key-not-provided': 'The request has an empty key.',
  'leader-changed': 'The leader changed while the request was waiting.',
  'leader-failed':
    'The leader failed during the request, so a write may or may not have been applied.',
  'learner-not-ready': 'The learner has not yet caught up with the leader.',
  'learner-refuses': 'The request was sent to a learner, but only voting members serve it.',
  'lease-not-found': 'The lease has expired, was revoked or never existed.',
  'lease-provided': 'A put sets both `ignoreLease` and a lease.',
  'malformed-downgrade-version': 'The downgrade target is not a valid version number.',
  'member-mismatch': 'A peer request reached the wrong member or came from an unrecognized peer.',
  'member-runs': 'The member to be replaced is still active and must be stopped first.',
  'no-cluster-version': 'A downgrade was requested before the cluster version was known.',
  'no-leader':
    'The member has no Raft leader, because an election is in progress or it cannot reach a quorum.',
  'no-password-user':
    'A password login was attempted for a user that was created without a password.',
  'no-records': 'An append request contains no records.',
  'login-keys-unavailable':
    "The member cannot load the [issuer's keys](../operations/token-logins.md#keys). `metastore status` gives the reason.",
  'no-signing-key':
    'The member has only a public JWT key, so it can verify tokens but cannot issue them.',
  'no-space':
    'The [storage quota](../operations/deploy.md#storage-quota), the [disk](../operations/deploy.md#full-disk) or the [memory limit](../operations/monitor.md#memory-alarm) has no room for the write. By default, writes resume automatically once you free space.',
  'nobody-elected': 'No candidate currently leads this application-level election.',
  'not-capable': "The request needs a feature that not every member's version supports.",
  'not-elected': 'The caller is not the current leader of this application-level election.',
  'not-leader': 'The request must be sent to the leader, and this member is not the leader.',
  'offset-out-of-range': 'The requested offset is outside the range that the partition holds.',
  'partition-data-lost':
    'The partition lost data that no other replica can restore: see `metastore topic accept-loss --help`.',
  'partition-failed': 'A broker could not start its replica of the partition.',
  'partition-not-lost': 'AcceptDataLoss names a partition that is intact or can still be rebuilt.',
  'password-not-renewed':
    'The `detail` of a temporary `login-failed`: a password file or function has worked before.',
  'peer-url-exists': 'Another member already uses one of the peer URLs.',
  'permission-denied': "The user's roles do not permit this operation or key range.",
  'permission-not-given': 'A request to grant a permission does not include the permission.',
  'recipe-failed':
    'A Lock or Election request was invalid, or one of its underlying operations failed.',
  'request-canceled': 'The request was canceled before it finished.',
  'request-timed-out':
    'The request did not finish in time, so a write may or may not have been applied.',
  'request-too-large':
    'The request exceeds the size limit of the server or a proxy. Nothing was changed.',
  'response-too-large':
    'The response exceeds a size limit, so read fewer keys at once. A write has been applied.',
  'reserved-key':
    'Keys under `__metastore/` hold topic metadata and can only be changed through the Topics API.',
  'revision-mismatch':
    'A conditional write failed because the key no longer has the expected revision.',
  'root-role-missing': 'Authentication cannot be enabled until the root user has the root role.',
  'root-user-missing': 'Authentication cannot be enabled until a root user exists.',
  'sequence-out-of-order':
    "The sequence number of an append does not follow the producer's previous append.",
  'tls-failed':
    'A certificate was rejected, or the two sides have no TLS settings in common. Nothing was sent.',
  'internal-error':
    'The client received the gRPC status INTERNAL. A write may or may not have been applied.',
  'server-failed': 'The client received an error that matches no other code.',
  'server-stopped': 'The server is shutting down or has been closed.',
  'session-expired': 'The lease or key of a lock waiter was removed before it acquired the lock.',
  'too-few-brokers':
    'Too few brokers are online for the replication factor, or a partition has too few working replicas to change it.',
  'too-few-started-members':
    'The membership change would leave too few started members for a quorum.',
  'too-many-replicas':
    'The partitions would exceed the replica limit of a broker. See `--max-partition-replicas`.',
  'too-many-requests':
    'The server is overloaded, so the client should back off and retry. As in etcd, only the message identifies this error.',
  'unhealthy-cluster':
    'A membership change was rejected because members are unreachable or another change is pending.',
  unimplemented: 'The server does not support this method or combination of options.',
  'unknown-service': 'A gRPC health check named a service other than the empty string.',
  unreachable: 'The client could not connect to any endpoint.',
  'user-name-empty':
    'The request has no user name, or has no credentials although authentication is enabled.',
  'value-provided': 'A put sets both `ignoreValue` and a value.',
  'value-unreadable': 'A stored value is not in the format that the reader expects.',
  'watch-canceled': 'The watch was canceled by the client or the server.',
}
