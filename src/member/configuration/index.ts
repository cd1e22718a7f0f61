export {
  type BackupConfiguration,
  type Configuration,
  type CorruptionCheckConfiguration,
  type MemberConfiguration,
  type OwnCertificateConfiguration,
  resolveConfiguration,
  type TlsConfiguration,
} from './configuration.js'
export { deprecatedSettings, deprecationWarning } from './deprecated.js'
export { type Invocation, readInvocation } from './invocation.js'
export {
  configurationError,
  type LogLevel,
  type LogOutput,
  type RawValue,
  type SettingName,
} from './settings.js'
export type { HostUrl, InitialMember, SocketUrl } from './urls.js'
