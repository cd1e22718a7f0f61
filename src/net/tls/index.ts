export { hasHostsOf, isValidFor, x509Of } from './certificate-check.js'
export { subjectText } from './certificate-fields.js'
export {
  type CredentialFile,
  type CredentialFiles,
  Credentials,
  type LoadedCredentials,
  type TlsProtocol,
} from './credentials.js'
export {
  closedReason,
  describeTlsFailure,
  type TlsFailure,
  tlsFailureOf,
} from './failures.js'
export { SharedCa } from './shared-ca.js'
export { connectionOptions, connectTls, type TlsClientOptions } from './tls-client.js'
export { type ClientCheck, TlsServer, type TlsServerOptions } from './tls-server.js'
export { reloadIntervalMs, TrustMonitor } from './trust-monitor.js'
