import type {
  ClientCheck,
  CredentialFile,
  CredentialFiles,
  TlsProtocol,
} from '../../net/tls/index.js'
import type { Checks } from './checks.js'
import type { SettingName } from './settings/settings.js'
import type { ListenUrl } from './syntax/urls.js'
import { combineTlsSettings } from './tls-combinations.js'

/** TLS configuration for client or peer connections. */
export interface TlsConfiguration {
  /**
   * Set if the member generates a self-signed certificate in its data directory instead of using
   * `files`.
   */
  readonly ownCertificate: OwnCertificateConfiguration | undefined
  readonly files: CredentialFiles
  readonly protocol: TlsProtocol
  readonly clients: ClientCheck
}

export interface OwnCertificateConfiguration {
  /** The setting that enabled it, such as `--auto-tls`. */
  readonly setting: string
  /** Subject alternative names. */
  readonly hosts: readonly string[]
  readonly validityYears: number
}

/** Names of the client and peer TLS settings. */
const settingsOf = {
  client: {
    urls: 'listen-client-urls',
    advertisedUrls: 'advertise-client-urls',
    auto: 'auto-tls',
    certificate: 'cert-file',
    key: 'key-file',
    requires: 'client-cert-auth',
    authorities: 'trusted-ca-file',
    revocationList: 'client-crl-file',
    allowedHosts: 'client-cert-allowed-hostname',
    allowedCommonNames: 'client-cert-allowed-cn',
  },
  peer: {
    urls: 'listen-peer-urls',
    advertisedUrls: 'initial-advertise-peer-urls',
    auto: 'peer-auto-tls',
    certificate: 'peer-cert-file',
    key: 'peer-key-file',
    requires: 'peer-client-cert-auth',
    authorities: 'peer-trusted-ca-file',
    revocationList: 'peer-crl-file',
    allowedHosts: 'peer-cert-allowed-hostname',
    allowedCommonNames: 'peer-cert-allowed-cn',
  },
} as const satisfies Record<string, Record<string, SettingName | undefined>>

/** Returns undefined if TLS is not configured. */
export function tlsConfiguration(
  checks: Checks,
  kind: keyof typeof settingsOf,
): TlsConfiguration | undefined {
  const { values } = checks
  const names = settingsOf[kind]
  const httpUrls = kind === 'client' ? (values['listen-client-http-urls'] ?? []) : []
  const urls = [...(values[names.urls] ?? []), ...httpUrls]
  // A member also presents its peer certificate when it connects to others.
  const hasOtherUse =
    kind === 'peer' || (values['listen-metrics-urls'] ?? []).some(({ isSecure }) => isSecure)
  const combination = combineTlsSettings(values, names, urls, hasOtherUse)
  const { certificate, verifiesCallers, problem, ineffective, warnings } = combination
  if (problem !== undefined) checks.compare(problem[0], [names.urls], () => problem[1])
  for (const [name, text] of ineffective) checks.warnOfNoEffect(name, text)
  for (const [name, text] of warnings) checks.warnings.push(`${checks.originOf(name)}: ${text}`)
  if (kind === 'client')
    checkLoginWithoutCertificate(checks, verifiesCallers && urls.some(({ isSecure }) => isSecure))
  if (certificate === undefined) return undefined
  const file = (name: SettingName): CredentialFile | undefined => {
    const path = values[name]
    return typeof path === 'string' ? { setting: checks.originOf(name), path } : undefined
  }
  return {
    ownCertificate:
      certificate === 'generated'
        ? {
            setting: checks.originOf(names.auto),
            hosts: hostsOf([...urls, ...(values[names.advertisedUrls] ?? [])]),
            validityYears: values['self-signed-cert-validity'],
          }
        : undefined,
    files: {
      certificate: file(names.certificate),
      key: file(names.key),
      ...(kind === 'peer' && certificate === 'files' && peerClientIdentity(checks, file)),
      authorities: verifiesCallers ? file(names.authorities) : undefined,
      revocationList: verifiesCallers ? file(names.revocationList) : undefined,
    },
    protocol: protocolOf(checks),
    clients: {
      isRequired: verifiesCallers,
      allowedHosts: values[names.allowedHosts],
      allowedCommonNames: values[names.allowedCommonNames],
    },
  }
}

function checkLoginWithoutCertificate(checks: Checks, requiresCertificates: boolean): void {
  const name = 'login-without-client-cert'
  if (!checks.values[name]) return
  checks.compare(name, ['listen-client-urls'], () =>
    requiresCertificates ? undefined : 'requires an https client URL with --trusted-ca-file',
  )
  checks.compare(name, ['grpc-server'], () =>
    checks.values['grpc-server'] === 'grpc-js'
      ? 'cannot be used with --grpc-server grpc-js, which does not limit requests before a login'
      : undefined,
  )
}

/** The client port has no counterpart, because a member never connects to its own client URLs. */
function peerClientIdentity(
  checks: Checks,
  file: (name: SettingName) => CredentialFile | undefined,
): CredentialFiles {
  const certificate = 'peer-client-cert-file'
  const key = 'peer-client-key-file'
  const clientCertificate = file(certificate)
  const clientKey = file(key)
  if (clientCertificate && clientKey) return { clientCertificate, clientKey }
  if (clientCertificate) checks.compare(certificate, [], () => `requires --${key}`)
  if (clientKey) checks.compare(key, [], () => `requires --${certificate}`)
  return {}
}

/**
 * Includes both `localhost` and 127.0.0.1, because Go resolves one to the other and clients may use
 * either.
 */
function hostsOf(urls: readonly ListenUrl[]): readonly string[] {
  const hosts = urls.flatMap((url) => ('host' in url ? url.host : []))
  return [...new Set(['localhost', '127.0.0.1', ...hosts])]
}

function protocolOf(checks: Checks): TlsProtocol {
  const {
    'tls-min-version': minVersion,
    'tls-max-version': maxVersion = 'TLS1.3',
    'cipher-suites': ciphers,
  } = checks.values
  checks.compare('tls-max-version', ['tls-min-version'], () =>
    maxVersion < minVersion ? `must not be lower than --tls-min-version ${minVersion}` : undefined,
  )
  checks.compare('cipher-suites', ['tls-min-version'], () =>
    ciphers !== undefined && minVersion === 'TLS1.3'
      ? 'applies only to TLS1.2, which --tls-min-version excludes'
      : undefined,
  )
  return {
    minVersion: `TLSv${minVersion.slice('TLS'.length) as '1.2' | '1.3'}`,
    maxVersion: `TLSv${maxVersion.slice('TLS'.length) as '1.2' | '1.3'}`,
    ciphers: ciphers?.openSslList,
  }
}
