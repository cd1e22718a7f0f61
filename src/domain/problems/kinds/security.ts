import type { ProblemKind } from './kind.js'

const renew =
  "Run `metastore cert renew FOLDER` or use your own CA, and copy the new certificates over the member's. No restart is needed."
const replaceCa =
  "In a cluster from `init`, run `metastore cert renew`, which extends the CAs, and copy the `.crt` files to the members and clients. To replace the CAs and keys too, then run `metastore cert rotate start` and follow its steps. With your own CA, add a new one to every member's and client's trusted CAs, and then issue all certificates from it."

export const securityKinds = {
  'certificate-expired': {
    severity: 'critical',
    scope: 'member',
    title: 'A certificate has expired, or is about to',
    remedy: renew,
  },
  'certificate-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A certificate is due for renewal',
    remedy: renew,
  },
  'ca-expired': {
    severity: 'critical',
    scope: 'member',
    title: 'A CA has expired, or is about to',
    remedy: replaceCa,
  },
  'ca-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A CA is due for replacement',
    remedy: replaceCa,
  },
  'certificate-unusable': {
    severity: 'warning',
    scope: 'member',
    title: 'Changed TLS files cannot be loaded',
    remedy: 'Correct them before the member restarts. Its log names the file and the error.',
  },
  'certificate-untrusted': {
    severity: 'critical',
    scope: 'member',
    title: 'A peer certificate is not trusted',
    remedy:
      'Add its CA to `--peer-trusted-ca-file` on every member, or install a trusted certificate. Restart no member until then: new peer connections fail, and open ones are kept only while the quorum needs them.',
  },
  'client-certificate-expiring': {
    severity: 'warning',
    scope: 'member',
    title: 'A client certificate is due for renewal',
    remedy:
      'Run `metastore cert renew` or use your own CA, and reconnect the client with its new certificate. If several clients share the user, renew them all; this can then take an hour to clear.',
  },
  'rotation-incomplete': {
    severity: 'warning',
    scope: 'cluster',
    title: 'A step of a CA rotation has not reached every member',
    remedy:
      "Copy the `.crt` and `.key` files of each member's folder to that member, from the directory where `cert rotate` last ran. Do not run the next step before that. Old keys work until every member has the last step's files. If your `admin/` is an older copy, update it instead.",
  },
  'auth-disabled': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Authentication is disabled',
    remedy:
      'Run `metastore auth enable`. If it is meant to be off, restart the members without `--initial-auth`.',
  },
  'recovery-disabled-auth': {
    severity: 'warning',
    scope: 'cluster',
    title: 'A recovery has turned authentication off',
    remedy:
      'Run `metastore auth enable`, and check `metastore user list`. If it is meant to be off, confirm that with `etcdctl auth disable`.',
  },
} as const satisfies Record<string, ProblemKind>
