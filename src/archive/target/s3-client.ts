import type { S3Client, S3ClientConfig } from '@aws-sdk/client-s3'
import { configurationError } from '../../base/errors/errors.js'
import { parseUrl } from '../../base/network/url.js'
import { bucketRegionOf } from './s3-errors.js'
import type { S3Sdk } from './s3-sdk.js'

/** Holds the SDK's client, which keeps credentials that have no expiry for as long as it lives. */
export class S3Connection {
  /** The origin of a custom endpoint. */
  readonly server: string | undefined
  readonly #sdk: S3Sdk
  readonly #config: S3ClientConfig
  #client: S3Client
  /** Set once the server has named the bucket's region. */
  #bucketRegion: string | undefined
  #reloading: Promise<void> | undefined

  constructor(sdk: S3Sdk, config: S3ClientConfig, server: string | undefined) {
    this.server = server
    this.#sdk = sdk
    this.#config = config
    this.#client = createClient(sdk, config)
  }

  get client(): S3Client {
    return this.#client
  }

  /**
   * Replaces a client that was denied with one that reads its credentials again and shares its
   * sockets. Returns whether the credentials have changed. Never rejects.
   */
  async reloadCredentials(denied: S3Client): Promise<boolean> {
    if (this.#client === denied) {
      this.#reloading ??= this.#replaceClient().finally(() => {
        this.#reloading = undefined
      })
      await this.#reloading
    }
    const [before, after] = await Promise.all([denied, this.#client].map(credentialsOf))
    return after !== undefined && after !== before
  }

  /**
   * Sends all further requests to the region that a redirect names, which the SDK would forget after
   * each request. Returns whether the error is such a redirect.
   */
  followRedirect(error: unknown): boolean {
    const region = bucketRegionOf(error)
    if (region === undefined || !regionPattern.test(region)) return false
    if (region !== this.#bucketRegion) {
      this.#bucketRegion = region
      this.#client = this.#inBucketRegion(this.#client)
    }
    return true
  }

  /** Closes all sockets, and keeps a pending request for credentials from opening another. */
  close(): void {
    const { requestHandler } = this.#client.config
    requestHandler.handle = () => Promise.reject(new Error('the client is closed'))
    this.#client.destroy()
  }

  /** A denied deletion must not cost credentials that can still write, if their source is down. */
  async #replaceClient(): Promise<void> {
    const { requestHandler } = this.#client.config
    const client = createClient(this.#sdk, { ...this.#config, requestHandler })
    if ((await credentialsOf(client)) !== undefined) this.#client = this.#inBucketRegion(client)
  }

  /** Credentials still come from the configured region, whose STS may be the only one in reach. */
  #inBucketRegion(client: S3Client): S3Client {
    const region = this.#bucketRegion
    if (region === undefined) return client
    const { requestHandler, credentials } = client.config
    return createClient(this.#sdk, { ...this.#config, region, requestHandler, credentials })
  }
}

const defaultAttempts = 5
const regionPattern = /^[a-z\d][a-z\d-]{0,62}$/i
const ignore = () => {}
/** The SDK falls back to the console unless it has a logger. */
const logger = { debug: ignore, info: ignore, warn: ignore, error: ignore }
/** The client passes this on to its credential providers, which otherwise read a file once per process. */
const providerOptions = { ignoreCache: true }

/** Configures a client from the `AWS_*` variables and AWS's configuration files. */
export async function connectToS3(sdk: S3Sdk, idleTimeoutMs: number): Promise<S3Connection> {
  const { env } = process
  const defaults = createClient(sdk, {}).config
  const endpoint = await configuredEndpoint(defaults)
  // The SDK's search ends at EC2's metadata service, which knows nothing about another store.
  const isSelfContained = endpoint !== undefined && env.AWS_ACCESS_KEY_ID && !env.AWS_PROFILE
  const searchRegion = () => (isSelfContained ? '' : defaults.region().catch(() => ''))
  // Most other stores ignore the region, and AWS redirects to the right one.
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || (await searchRegion()) || 'us-east-1'
  if (!regionPattern.test(region)) {
    throw configurationError('invalid AWS region: expected a name such as us-east-1')
  }
  const attempts = Number(env.AWS_MAX_ATTEMPTS || defaultAttempts)
  if (!Number.isInteger(attempts) || attempts < 1) {
    throw configurationError('AWS_MAX_ATTEMPTS must be a positive integer')
  }
  const config: S3ClientConfig = {
    ...providerOptions,
    region,
    forcePathStyle: endpoint !== undefined,
    maxAttempts: attempts,
    // Many stores reject the newer checksums. Uploads bring their own, which is normally Content-MD5.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    requestHandler: { connectionTimeout: idleTimeoutMs, socketTimeout: idleTimeoutMs, logger },
  }
  return new S3Connection(sdk, config, endpoint?.origin)
}

function credentialsOf(client: S3Client): Promise<string | undefined> {
  return client.config.credentials().then(
    ({ accessKeyId, secretAccessKey, sessionToken }) =>
      [accessKeyId, secretAccessKey, sessionToken].join(),
    () => undefined,
  )
}

async function configuredEndpoint(config: S3Client['config']): Promise<URL | undefined> {
  const text = await config.serviceConfiguredEndpoint?.()
  if (!text) return undefined
  const url = parseUrl(text)
  // The text is not quoted, because it may contain credentials.
  if (url === undefined || !/^https?:$/.test(url.protocol) || /[@?#]/.test(text)) {
    throw configurationError(
      'invalid S3 endpoint: AWS_ENDPOINT_URL and AWS_ENDPOINT_URL_S3 must look like https://HOST:PORT, without credentials or parameters',
    )
  }
  return url
}

function createClient(sdk: S3Sdk, config: S3ClientConfig): S3Client {
  return new sdk.S3Client({ ...config, logger })
}
