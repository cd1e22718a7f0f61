import { advise } from '../../remedies/advise.js'
import type { ProblemKind } from './kind.js'

const renew =
  "Run `metastore cert renew FOLDER` or use your own CA, and copy the new certificates over the member's. No restart is needed."
const replaceCa = [
  advise('extend-cas', { extension: '.crt' }),
  advise('rotate-cas'),
  advise('replace-own-ca'),
].join(' ')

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
    names: 'users',
    title: 'A client certificate is due for renewal',
    remedy:
      'Run `metastore cert renew` or use your own CA, and reconnect the client with its new certificate. If several clients share the user, renew them all; this can then take an hour to clear.',
  },
  'rotation-incomplete': {
    severity: 'warning',
    scope: 'cluster',
    title: 'A step of a CA rotation has not reached every member',
    remedy: [
      advise('copy-rotated-files', { certificates: '.crt', keys: '.key' }),
      advise('update-admin-folder'),
    ].join(' '),
  },
  'auth-disabled': {
    severity: 'warning',
    scope: 'cluster',
    title: 'Authentication is disabled',
    remedy:
      'Run `metastore auth enable`. If it is meant to be off, restart the members without `--initial-auth`.',
  },
  'login-issuer-unknown': {
    severity: 'warning',
    scope: 'member',
    names: 'users',
    title: 'Users are bound to an issuer that a member lacks',
    remedy:
      'Restart the member with that `--login-issuer`, or correct the user with `metastore user add NAME --issuer URL --claim NAME=VALUE`. The two must match exactly, including a final slash.',
  },
  'login-keys-stale': {
    severity: 'warning',
    scope: 'member',
    title: "A token issuer's keys cannot be loaded",
    remedy:
      'Make the `jwks-url` or `jwks-file` of `--login-issuer` readable from the member, which retries every 30 s. Avoid restarting it until then: it keeps the previous keys only in memory.',
  },
  'peer-port-exposed': {
    severity: 'critical',
    scope: 'member',
    title: 'A peer port bypasses authentication',
    remedy: `${advise('protect-peer-port')} Until then, the member cannot restart.`,
  },
} as const satisfies Record<string, ProblemKind>
