import { constants, createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { createSecureContext, type SecureContextOptions, type SecureVersion } from 'node:tls'
import { decodeLossy } from '../../base/encoding/text-decoding.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import type { Logger } from '../../base/logging/logger.js'
import type { ObservedCa } from '../../domain/problems/observation.js'
import { subjectText } from './certificate-fields.js'
import { isTrusted } from './lost-trust.js'
import {
  maxRevocationListBytes,
  type RevokedSerialNumbers,
  readRevocationList,
  TooManyRevocationsError,
} from './revocation-list.js'
import { trusting } from './trust.js'
import { describeCas } from './trusted-cas.js'
import { parsable, type Validity, validitiesOf } from './validity.js'

/** A file and the setting that specifies it, such as `--cert-file`. */
export interface CredentialFile {
  readonly setting: string
  readonly path: string
}

export interface CredentialFiles {
  /** The local certificate. Must be set together with {@link key}. */
  readonly certificate?: CredentialFile | undefined
  readonly key?: CredentialFile | undefined
  /** Replaces {@link certificate} on outgoing connections. Must be set together with {@link clientKey}. */
  readonly clientCertificate?: CredentialFile | undefined
  readonly clientKey?: CredentialFile | undefined
  /** CAs trusted to sign the remote certificate. Defaults to Node's built-in CAs. */
  readonly authorities?: CredentialFile | undefined
  /** A certificate revocation list (CRL) in PEM or DER format. */
  readonly revocationList?: CredentialFile | undefined
}

export interface TlsProtocol {
  readonly minVersion: SecureVersion
  readonly maxVersion: SecureVersion
  /** OpenSSL cipher names, or undefined for Node's defaults. */
  readonly ciphers: string | undefined
}

/** The contents of the files, as plain data for I/O threads. Each reload creates a new object. */
export interface LoadedCredentials {
  /** For incoming connections. */
  readonly context: SecureContextOptions
  /** For outgoing connections. */
  readonly clientContext: SecureContextOptions
  readonly revokedSerialNumbers: RevokedSerialNumbers
  /** Of the local certificate that expires first, if there is any. */
  readonly validity: Validity | undefined
  /** Of the first to expire among the CAs that connections depend on, if any is known. */
  readonly authorityValidity: Validity | undefined
  readonly cas: readonly ObservedCa[]
  /** Whether the CAs and CRL accept the local certificates, or did until a reload. */
  readonly ownTrust: 'trusted' | 'lost' | 'never'
  /** Whether the files have changed since, and cannot be loaded. */
  readonly isStale?: boolean
}

/** Certificates and keys loaded from files that can be replaced at run time. */
export class Credentials {
  readonly #files: CredentialFiles
  readonly #protocol: TlsProtocol
  readonly #logger: Logger
  #stamp: string
  #loaded: LoadedCredentials

  private constructor(files: CredentialFiles, protocol: TlsProtocol, logger: Logger) {
    this.#files = files
    this.#protocol = protocol
    this.#logger = logger
    this.#stamp = this.#stampOfFiles()
    this.#loaded = this.#load()
  }

  /** @throws MetastoreError `configuration-invalid`, naming the unusable file */
  static async open(
    files: CredentialFiles,
    protocol: TlsProtocol,
    logger: Logger,
  ): Promise<Credentials> {
    return new Credentials(files, protocol, logger)
  }

  /**
   * Returns the current credentials, reloading them if a file has changed. While the files are
   * inconsistent, as in the middle of a rotation, the last valid set stays in use.
   */
  get current(): LoadedCredentials {
    const stamp = this.#stampOfFiles()
    if (stamp === this.#stamp) return this.#loaded
    this.#stamp = stamp
    try {
      this.#loaded = this.#load(this.#loaded)
    } catch (error) {
      this.#loaded = { ...this.#loaded, isStale: true }
      this.#logger.warn('failed to reload TLS files; keeping the previous ones', {
        reason: messageOf(error),
      })
    }
    return this.#loaded
  }

  #load(previous?: LoadedCredentials): LoadedCredentials {
    const { certificate, key, clientCertificate, clientKey, authorities, revocationList } =
      this.#files
    const chains: Buffer[] = []
    const trusted = authorities && readAuthorities(authorities, previous)
    const shared: SecureContextOptions = {
      ...this.#protocol,
      // Disable session resumption, which would skip the revocation check.
      secureOptions: constants.SSL_OP_NO_TICKET,
      ...trusting(trusted),
    }
    const contextOf = (certificateFile: CredentialFile, keyFile: CredentialFile) => {
      const identity = this.#readIdentity(certificateFile, keyFile)
      const options = { ...shared, ...identity }
      requireUsable(options, certificateFile)
      chains.push(identity.cert)
      return options
    }
    const context = certificate && key ? contextOf(certificate, key) : shared
    const clientContext =
      clientCertificate && clientKey ? contextOf(clientCertificate, clientKey) : context
    const revokedSerialNumbers = revocationList
      ? readRevocations(revocationList)
      : new Set<string>()
    const trustsOwn = chains.every((chain) =>
      isTrusted(parsable(chain), { context, revokedSerialNumbers }),
    )
    const distrust = previous === undefined || previous.ownTrust === 'never' ? 'never' : 'lost'
    return {
      context,
      clientContext,
      revokedSerialNumbers,
      ownTrust: trustsOwn ? 'trusted' : distrust,
      cas: describeCas(chains, trusted),
      ...validitiesOf(chains, trusted),
    }
  }

  #readIdentity(certificate: CredentialFile, key: CredentialFile): { cert: Buffer; key: Buffer } {
    const cert = readPem(certificate)
    const shown = parsed(certificate, 'is not a PEM certificate', toCertificate)
    const privateKey = parsed(key, 'is not an unencrypted PEM private key', createPrivateKey)
    if (!shown.checkPrivateKey(privateKey)) {
      throw unusable(key, `does not match the certificate in ${certificate.setting}`)
    }
    const fields = {
      file: certificate.path,
      subject: subjectText(shown),
      validUntil: shown.validTo,
    }
    if (new Date(shown.validTo).getTime() < Date.now()) {
      this.#logger.warn('the TLS certificate has expired', fields)
    } else this.#logger.info('loaded TLS certificate', fields)
    return { cert, key: readPem(key) }
  }

  /** Changes whenever a file is modified or replaced. */
  #stampOfFiles(): string {
    return Object.values(this.#files)
      .map((file) => file && stampOf(file))
      .join()
  }
}

/** Never throws, because it runs for each connection. Reading the file reports the problem. */
function stampOf({ path }: CredentialFile): string {
  try {
    const stats = statSync(path, { bigint: true })
    return `${stats.ino} ${stats.size} ${stats.mtimeNs} ${stats.ctimeNs}`
  } catch {
    return 'unreadable'
  }
}

/**
 * Fails early on files that parse but that OpenSSL rejects, such as a short key or a corrupt chain.
 */
function requireUsable(context: SecureContextOptions, certificate: CredentialFile): void {
  try {
    createSecureContext(context)
  } catch (error) {
    throw unusable(certificate, `cannot be used for TLS: ${messageOf(error)}`, error)
  }
}

function readRevocations(file: CredentialFile): RevokedSerialNumbers {
  const bytes = readFile(file, maxRevocationListBytes)
  try {
    return readRevocationList(bytes)
  } catch (error) {
    const problem =
      error instanceof TooManyRevocationsError
        ? error.message
        : 'is not a valid certificate revocation list (RFC 5280)'
    throw unusable(file, problem, error)
  }
}

function readAuthorities(file: CredentialFile, previous: LoadedCredentials | undefined): Buffer {
  parsed(file, 'contains no PEM certificate', toCertificate)
  const bytes = readPem(file)
  // OpenSSL ignores a damaged certificate and all after it, which would remove those CAs.
  if (previous && isIntact(String(previous.context.ca)) && !isIntact(String(bytes))) {
    throw unusable(file, 'contains an incomplete or malformed certificate')
  }
  return bytes
}

function isIntact(pem: string): boolean {
  return (
    parsable(Buffer.from(pem)).length === (pem.match(/^-----BEGIN CERTIFICATE-/gm)?.length ?? 0)
  )
}

function toCertificate(bytes: Buffer): X509Certificate {
  return new X509Certificate(bytes)
}

function parsed<T>(file: CredentialFile, problem: string, parse: (bytes: Buffer) => T): T {
  const bytes = readPem(file)
  try {
    return parse(bytes)
  } catch (error) {
    const hint = bytes.includes(0) ? '; convert DER to PEM, and UTF-16 or UTF-32 to UTF-8' : ''
    throw unusable(file, problem + hint, error)
  }
}

/** Returns the file as UTF-8 without byte order marks. */
function readPem(file: CredentialFile): Buffer {
  return Buffer.from(decodeLossy(readFile(file)))
}

function readFile(file: CredentialFile, maxBytes = Infinity): Buffer {
  // The error would quote the whole text, which may be a private key.
  if (file.path.includes('-----BEGIN')) {
    throw configurationError(`${file.setting}: must be the path of a file, not its contents`)
  }
  try {
    const size = statSync(file.path, { throwIfNoEntry: false })?.size ?? 0
    if (size <= maxBytes) return readFileSync(file.path)
  } catch (error) {
    throw unusable(file, `cannot be read: ${messageOf(error)}`, error)
  }
  throw unusable(file, `is larger than ${maxBytes / 2 ** 20} MiB`)
}

function unusable({ setting, path }: CredentialFile, problem: string, cause?: unknown) {
  return configurationError(`${setting} ${path}: ${problem}`, cause)
}
