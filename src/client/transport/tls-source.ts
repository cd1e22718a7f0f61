import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { type ConnectionOptions, createSecureContext } from 'node:tls'
import { configurationError, messageOf } from '../../base/errors/errors.js'
import { warn } from '../listeners.js'

/** Certificates and private key, as PEM text or as paths of PEM files. */
export interface ClientTlsOptions {
  /** Root or intermediate CA certificates for verifying servers. Defaults to Node's trusted CAs. */
  readonly ca?: string | Buffer
  /** The client certificate for mutual TLS. Requires {@link key}. */
  readonly cert?: string | Buffer
  readonly key?: string | Buffer
  /** A file to use instead of {@link ca}. It is read for each connection, so it can be renewed. */
  readonly caFile?: string | undefined
  /** Like {@link caFile}, for {@link cert}. */
  readonly certFile?: string | undefined
  /** Like {@link caFile}, for {@link key}. */
  readonly keyFile?: string | undefined
  /** Accepts any server certificate, which lets others intercept the connection. For tests only. */
  readonly insecureSkipVerify?: boolean
}

const parts = ['ca', 'cert', 'key'] as const
type Part = (typeof parts)[number]
type Pems = { [Name in Part]?: string | Buffer | undefined }

/** Provides the TLS settings of each new connection, from the files as they are at that time. */
export class TlsSource {
  /** The client certificate at the start. */
  readonly cert: string | Buffer | undefined
  readonly #skipsVerify: boolean
  readonly #files = new Map<Part, string>()
  #pems: Pems = {}
  #options: ConnectionOptions | undefined
  #lastProblem: string | undefined

  /**
   * @param settingOf Names a file's option or flag in an error.
   * @throws MetastoreError `configuration-invalid` if a file cannot be read
   */
  constructor(
    options: ClientTlsOptions,
    settingOf: (part: Part) => string = (part) => `tls.${part}File`,
  ) {
    for (const part of parts) {
      const path = options[`${part}File`]
      this.#pems[part] = options[part]
      if (path === undefined) continue
      if (options[part] !== undefined) {
        throw configurationError(`tls: pass either ${part} or ${part}File, not both`)
      }
      // Node would put the whole text, which may be a private key, into its error.
      if (typeof path !== 'string' || path.includes('-----BEGIN')) {
        throw configurationError(`${settingOf(part)}: must be the path of a file, not its contents`)
      }
      try {
        this.#pems[part] = readFileSync(path)
        // A pipe, such as a shell's process substitution, can be read only once.
        if (statSync(path).isFile()) this.#files.set(part, resolve(path))
      } catch (error) {
        throw configurationError(`${settingOf(part)}: ${messageOf(error)}`, error)
      }
    }
    this.cert = this.#pems.cert
    this.#skipsVerify = options.insecureSkipVerify === true
  }

  /**
   * While a file is missing or incomplete, or the key does not match, the last valid set is used.
   * @throws MetastoreError `configuration-invalid` if the first set is invalid
   */
  current(): ConnectionOptions {
    this.#options ??= this.#optionsOf(this.#pems)
    try {
      this.#reload()
      this.#lastProblem = undefined
    } catch (error) {
      const files = [...new Set(this.#files.values())].join(', ')
      const problem = `keeping the previous TLS certificates: ${messageOf(error)} (reloading ${files})`
      if (problem !== this.#lastProblem) warn(problem)
      this.#lastProblem = problem
    }
    return this.#options
  }

  #reload(): void {
    const changed: Pems = {}
    for (const [part, path] of this.#files) {
      const bytes = readFileSync(path)
      if (!bytes.equals(this.#pems[part] as Buffer)) changed[part] = bytes
    }
    if (Object.keys(changed).length === 0) return
    const pems = { ...this.#pems, ...changed }
    // `createSecureContext` accepts a CA file without certificates, and a key of another type.
    if (changed.ca !== undefined) new X509Certificate(changed.ca)
    const { cert, key } = pems
    if (cert && key && !new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) {
      throw new Error('the key does not match the certificate')
    }
    this.#options = this.#optionsOf(pems)
    this.#pems = pems
  }

  #optionsOf({ ca, cert, key }: Pems): ConnectionOptions {
    try {
      // As in Go, an intermediate CA is a trust anchor without its root.
      const allowPartialTrustChain = ca !== undefined
      return {
        secureContext: createSecureContext({ ca, cert, key, allowPartialTrustChain }),
        // For `connectTls`, which tries each of several CAs with the same subject.
        ca,
        ...(this.#skipsVerify && { rejectUnauthorized: false }),
      }
    } catch (error) {
      throw configurationError(`tls: ${messageOf(error)}`, error)
    }
  }
}
