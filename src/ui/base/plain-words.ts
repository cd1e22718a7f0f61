/** User-friendly versions of etcd's error messages. */
const plainWords: Readonly<Record<string, string>> = {
  'authentication failed, invalid user ID or password': 'invalid username or password',

  'user name already exists': 'a user with this name already exists',
  'user name not found': 'user not found',
  'role name already exists': 'a role with this name already exists',
  'role name not found': 'role not found',
  'role is not granted to the user': 'the user no longer has this role',
  'permission is not granted to the role': 'the role no longer has this permission',
  'root user does not exist': 'create a user named root and grant it the root role first',
  'root user does not have root role': 'grant the root role to the root user first',
  'invalid auth management':
    'the root user and its root role are required while authentication is enabled',
  'bcrypt: password length exceeds 72 bytes': 'the password is longer than 72 bytes',
  'mvcc: database space exceeded':
    'storage quota exceeded, or a member is out of disk space or memory',
  'request is too large': 'the request exceeds the size limit (--max-request-bytes)',
  'requested lease not found': 'the lease expired or was revoked',
  'corrupt cluster': 'members have inconsistent data, so writes are rejected',
  'too many requests': 'the server is overloaded; try again later',
  'no leader': 'no quorum: the cluster has no leader',
  'leader changed': 'the leader changed',
  'request timed out': 'the request timed out (no quorum, or an overloaded cluster)',
}

export function inPlainWords(message: string): string {
  // Strip etcd's component prefix.
  const text = message.replace(/^etcdserver: /, '')
  return plainWords[text] ?? text
}
