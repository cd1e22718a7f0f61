import { configurationError, messageOf } from '../base/errors/errors.js'
import { type Logger, RateLimitedLogger } from '../base/logging/logger.js'
import { systemClock } from '../base/time/clock.js'
import { ExpiringClients } from '../domain/problems/client-certificates.js'
import type {
  MemberConfiguration,
  OwnCertificateConfiguration,
  TlsConfiguration,
} from '../member/configuration/index.js'
import { tlsFolderName } from '../member/data-directory/entries.js'
import type { MemberTls } from '../member/environment.js'
import { type CredentialFiles, Credentials } from '../net/tls/index.js'

/**
 * Loads a member's certificates, or generates self-signed ones in its data directory.
 * @throws MetastoreError `configuration-invalid`, naming the unusable file
 */
export async function openTls(
  { clientTls, peerTls, dataDirectory, name }: MemberConfiguration,
  memberLogger: Logger,
): Promise<MemberTls> {
  const logger = memberLogger.with({ caller: 'system/tls.ts' })
  const open = async (kind: string, tls: TlsConfiguration | undefined) => {
    if (tls === undefined) return undefined
    const files =
      tls.ownCertificate === undefined
        ? tls.files
        : await makeCertificate(
            tls.ownCertificate,
            `${dataDirectory}/${tlsFolderName}/${kind}`,
            name,
          )
    const credentials = await Credentials.open(files, tls.protocol, logger)
    const warnings = new RateLimitedLogger(logger, systemClock)
    return { credentials, clients: tls.clients, warnings }
  }
  const clients = await open('client', clientTls)
  const expiringClients = new ExpiringClients()
  return {
    clients: clients && {
      ...clients,
      onCertificate: (certificate) => expiringClients.record(certificate, Date.now()),
    },
    peers: await open('peer', peerTls),
    expiringClients,
    peerFailures: new Map(),
  }
}

async function makeCertificate(
  { setting, hosts, validityYears }: OwnCertificateConfiguration,
  path: string,
  commonName: string,
): Promise<CredentialFiles> {
  const certificatePath = `${path}.crt`
  const keyPath = `${path}.key`
  // Imported lazily because the certificate library is slow to load and rarely needed.
  const { provideOwnCertificate } = await import('../net/tls/own-certificate.js')
  try {
    await provideOwnCertificate({ certificatePath, keyPath, commonName, hosts, validityYears })
  } catch (error) {
    const message = `${setting}: cannot write ${keyPath}: ${messageOf(error)}`
    throw configurationError(message, error)
  }
  return { certificate: { setting, path: certificatePath }, key: { setting, path: keyPath } }
}
