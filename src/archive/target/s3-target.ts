import type { Readable } from 'node:stream'
import type { CompletedPart, GetObjectCommandOutput, S3Client } from '@aws-sdk/client-s3'
import {
  abortable,
  type CancelSignal,
  toAbortSignal,
  withLinkedSource,
} from '../../base/async/cancel-signal.js'
import { hasCode, MetastoreError } from '../../base/errors/errors.js'
import { systemClock, withDeadline } from '../../base/time/clock.js'
import { checksumAlgorithm, checksumOf } from './s3-checksum.js'
import { connectToS3, type S3Connection } from './s3-client.js'
import { readEncryption, type S3Encryption } from './s3-encryption.js'
import { describeS3Failure, isAccessDenied, statusOf, TransferError } from './s3-errors.js'
import { loadS3Sdk, type S3Sdk } from './s3-sdk.js'
import type { S3Location } from './s3-url.js'
import { concatenate, type ReadOptions, type Target, type TargetOptions } from './target.js'

export interface S3Tuning {
  /** How long a connection may carry no data. */
  readonly idleTimeoutMs: number
  /** The same for all parts but the last, as some stores require. */
  readonly partBytes: number
}

const defaultTuning: S3Tuning = { idleTimeoutMs: 20_000, partBytes: 16 * 1024 * 1024 }
const maxParts = 10_000
/** How long a failed or canceled upload waits for the server to discard its parts. */
const discardTimeoutMs = 2000

/** What a request is for, as in "cannot read NAME". */
interface Operation {
  readonly action: 'read' | 'write' | 'list' | 'delete'
  readonly name: string
  readonly signal: CancelSignal | undefined
}

/** Stores objects under a prefix in a bucket. The SDK signs and retries the requests. */
export class S3Target implements Target {
  readonly #sdk: S3Sdk
  readonly #connection: S3Connection
  readonly #location: S3Location
  readonly #partBytes: number
  readonly #encryption: S3Encryption

  static async open(location: S3Location, tuning: Partial<S3Tuning> = {}): Promise<S3Target> {
    const { idleTimeoutMs, partBytes } = { ...defaultTuning, ...tuning }
    const sdk = loadS3Sdk()
    const encryption = readEncryption(process.env)
    return new S3Target(sdk, await connectToS3(sdk, idleTimeoutMs), location, partBytes, encryption)
  }

  private constructor(
    sdk: S3Sdk,
    connection: S3Connection,
    location: S3Location,
    partBytes: number,
    encryption: S3Encryption,
  ) {
    this.#sdk = sdk
    this.#connection = connection
    this.#location = location
    this.#partBytes = partBytes
    this.#encryption = encryption
  }

  locate(name = ''): string {
    const { Bucket, Key } = this.#object(name)
    return Key === '' ? `s3://${Bucket}` : `s3://${Bucket}/${Key}`
  }

  /**
   * Uploads the parts itself. @aws-sdk/lib-storage would be a second package for users to install, and
   * it neither cancels a request in flight nor repeats one with rotated credentials.
   */
  async put(
    name: string,
    contents: Uint8Array | AsyncIterable<Uint8Array>,
    { signal }: TargetOptions = {},
  ): Promise<void> {
    const operation: Operation = { action: 'write', name, signal }
    if (!(Symbol.asyncIterator in contents) && contents.length <= this.#partBytes) {
      return this.#putWhole(operation, contents)
    }
    const sdk = this.#sdk
    const object = this.#object(name)
    const create = new sdk.CreateMultipartUploadCommand({
      ...object,
      ...this.#encryption,
      ChecksumAlgorithm: checksumAlgorithm(),
    })
    const parts: CompletedPart[] = []
    let UploadId: string | undefined
    try {
      const chunks = Symbol.asyncIterator in contents ? contents : [contents]
      for await (const { bytes, isLast } of splitIntoParts(chunks, this.#partBytes, signal)) {
        if (isLast && UploadId === undefined) return await this.#putWhole(operation, bytes)
        UploadId ??= await this.#request(operation, async (client, options) =>
          required((await client.send(create, options)).UploadId),
        )
        const PartNumber = parts.length + 1
        const input = { ...object, UploadId, PartNumber, Body: bytes, ...checksumOf(bytes) }
        const ETag = await this.#request(operation, async (client, options) => {
          if (PartNumber > maxParts)
            throw new TransferError(`it exceeds ${maxParts} parts of ${this.#partBytes} bytes`)
          return required((await client.send(new sdk.UploadPartCommand(input), options)).ETag)
        })
        parts.push({ PartNumber, ETag, ChecksumSHA256: input.ChecksumSHA256 })
      }
      const input = { ...object, UploadId, MultipartUpload: { Parts: parts } }
      await this.#request(operation, (client, options) =>
        client.send(new sdk.CompleteMultipartUploadCommand(input), options),
      )
    } catch (error) {
      if (UploadId !== undefined) await this.#discard(name, UploadId)
      throw error
    }
  }

  get(name: string, options?: ReadOptions): Promise<Buffer> {
    return concatenate(this.stream(name, options))
  }

  /** The SDK does not retry once a body has begun, so a broken download is resumed here. */
  async *stream(name: string, options: ReadOptions = {}): AsyncIterable<Buffer> {
    const { signal, start = 0, length = Number.POSITIVE_INFINITY } = options
    const operation: Operation = { action: 'read', name, signal }
    const end = start + length
    let at = start
    let version: string | undefined
    for (let failures = 0; ;) {
      const response = await this.#getRange(operation, at, Math.max(end, at + 1))
      if (response === undefined && at === start) return
      const body = response?.Body as Readable | undefined
      const cancel = () => body?.destroy()
      signal?.addEventListener('abort', cancel)
      try {
        signal?.throwIfAborted()
        version ??= response?.ETag
        if (body === undefined || response?.ETag !== version) {
          throw new TransferError('the object was replaced during the download')
        }
        // A server may ignore the range and send everything.
        let position = Number(/^bytes (\d+)-/.exec(response?.ContentRange ?? '')?.[1] ?? 0)
        for await (const chunk of body as AsyncIterable<Buffer>) {
          const wanted = chunk.subarray(Math.max(0, at - position), Math.max(0, end - position))
          position += chunk.length
          at += wanted.length
          if (wanted.length > 0) {
            failures = 0
            yield wanted
          }
          if (position > end) break
        }
        return
      } catch (error) {
        const failure = this.#failure(operation, error)
        const attempts = await this.#connection.client.config.maxAttempts()
        if (!hasCode(failure, 'backup-unreachable') || ++failures >= attempts) throw failure
      } finally {
        signal?.removeEventListener('abort', cancel)
        cancel()
      }
    }
  }

  /** Uses GET, because the response to HEAD cannot tell a missing object from a missing bucket. */
  async size(name: string, { signal }: TargetOptions = {}): Promise<number | undefined> {
    const operation: Operation = { action: 'read', name, signal }
    try {
      const response = await this.#getRange(operation, 0, 1)
      if (response === undefined) return 0
      const body = response.Body as Readable
      if (response.ContentLength === 1) body.on('error', () => {}).resume()
      else body.destroy()
      const size = Number(response.ContentRange?.split('/')[1] ?? response.ContentLength)
      if (Number.isSafeInteger(size)) return size
      throw this.#failure(operation, new TransferError('the response has no size'))
    } catch (error) {
      if (hasCode(error, 'backup-not-found')) return undefined
      throw error
    }
  }

  async list(folder: string, { signal }: TargetOptions = {}): Promise<string[]> {
    const { Bucket, Key } = this.#object(folder)
    const Prefix = Key === '' ? '' : `${Key}/`
    const names = new Set<string>()
    let ContinuationToken: string | undefined
    do {
      const input = { Bucket, Prefix, Delimiter: '/', ContinuationToken }
      ContinuationToken = await this.#request(
        { action: 'list', name: folder, signal },
        async (client, options) => {
          const page = await client.send(new this.#sdk.ListObjectsV2Command(input), options)
          for (const each of page.Contents ?? []) names.add(required(each.Key).slice(Prefix.length))
          for (const each of page.CommonPrefixes ?? [])
            names.add(required(each.Prefix).slice(Prefix.length, -1))
          // An incomplete listing would look like a gap in the backups.
          if (!required(page.IsTruncated)) return undefined
          const next = page.NextContinuationToken
          return required(next && next !== input.ContinuationToken ? next : undefined)
        },
      )
    } while (ContinuationToken !== undefined)
    // Consoles create an object with the folder's own name.
    names.delete('')
    return [...names].sort()
  }

  async delete(name: string, { signal }: TargetOptions = {}): Promise<void> {
    const command = new this.#sdk.DeleteObjectCommand(this.#object(name))
    await this.#request({ action: 'delete', name, signal }, (client, options) =>
      client.send(command, options),
    ).catch((error: unknown) => {
      // Unlike S3, some stores report a missing object.
      if (!hasCode(error, 'backup-not-found')) throw error
    })
  }

  close(): void {
    this.#connection.close()
  }

  #object(name: string): { Bucket: string; Key: string } {
    const { bucket, key } = this.#location
    return { Bucket: bucket, Key: [key, name].filter((part) => part !== '').join('/') }
  }

  async #putWhole(operation: Operation, bytes: Uint8Array): Promise<void> {
    const command = new this.#sdk.PutObjectCommand({
      ...this.#object(operation.name),
      ...this.#encryption,
      Body: bytes,
      ...checksumOf(bytes),
    })
    await this.#request(operation, async (client, options) =>
      required((await client.send(command, options)).ETag),
    )
  }

  /** Never rejects: the upload's own error matters more. */
  async #discard(name: string, UploadId: string): Promise<void> {
    const command = new this.#sdk.AbortMultipartUploadCommand({ ...this.#object(name), UploadId })
    await withDeadline({ clock: systemClock, timeoutMs: discardTimeoutMs }, (signal) =>
      this.#request({ action: 'delete', name, signal }, (client, options) =>
        client.send(command, options),
      ),
    ).catch(() => {})
  }

  /** Returns undefined if the object ends at or before `start`. */
  #getRange(
    operation: Operation,
    start: number,
    end: number,
  ): Promise<GetObjectCommandOutput | undefined> {
    const last = Number.isFinite(end) ? end - 1 : ''
    const Range = start === 0 && last === '' ? undefined : `bytes=${start}-${last}`
    const command = new this.#sdk.GetObjectCommand({ ...this.#object(operation.name), Range })
    return this.#request(operation, async (client, options) => {
      try {
        const response = await client.send(command, options)
        if (response.ETag === undefined) (response.Body as Readable | undefined)?.destroy()
        required(response.ETag)
        return response
      } catch (error) {
        if (statusOf(error) === 416) return undefined
        throw error
      }
    })
  }

  /**
   * Repeats a request once if it is redirected, and once if it is denied and the credentials have been
   * rotated. Rejects as soon as the signal aborts, even while the SDK waits for credentials or a retry.
   */
  #request<T>(
    operation: Operation,
    send: (client: S3Client, options: { abortSignal: AbortSignal }) => Promise<T>,
  ): Promise<T> {
    return withLinkedSource(operation.signal, async (source) => {
      if (source.aborted) throw source.reason
      const abortSignal = toAbortSignal(source)
      for (let isRedirected = false, isReloaded = false; ;) {
        const { client } = this.#connection
        await abortable(client.config.credentials(), source).catch((error: unknown) => {
          throw this.#failure(operation, error, 'cannot get AWS credentials')
        })
        try {
          return await abortable(send(client, { abortSignal }), source)
        } catch (error) {
          if (!isRedirected && this.#connection.followRedirect(error)) {
            isRedirected = true
            continue
          }
          const failure = this.#failure(operation, error)
          if (isReloaded || !hasCode(failure, 'backup-denied')) throw failure
          isReloaded = true
          if (!(await abortable(this.#connection.reloadCredentials(client), source))) throw failure
        }
      }
    })
  }

  #failure({ action, name, signal }: Operation, error: unknown, step?: string): unknown {
    if (signal?.aborted) return signal.reason
    const { code, reason } = describeS3Failure(error)
    const { server } = this.#connection
    const mayNeedEncryption =
      action === 'write' &&
      step === undefined &&
      isAccessDenied(error) &&
      !this.#encryption.ServerSideEncryption
    const hint = mayNeedEncryption
      ? '; if the bucket requires encryption headers, set AWS_SERVER_SIDE_ENCRYPTION'
      : ''
    const where = server === undefined ? this.locate(name) : `${this.locate(name)} at ${server}`
    return new MetastoreError(
      code,
      [`cannot ${action} ${where}`, step, reason].filter(Boolean).join(': ') + hint,
    )
  }
}

/** Keeps the "200 OK" of a proxy or web server from passing for a stored object or an empty bucket. */
function required<T>(field: T | undefined): T {
  if (field !== undefined) return field
  throw new TransferError('the response is not from an S3 server; check AWS_ENDPOINT_URL')
}

/** Yields at least one part. All parts share one buffer. */
async function* splitIntoParts(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  partBytes: number,
  signal: AbortSignal | undefined,
): AsyncIterable<{ bytes: Buffer; isLast: boolean }> {
  const part = Buffer.allocUnsafe(partBytes)
  let filled = 0
  for await (const chunk of chunks) {
    signal?.throwIfAborted()
    for (let at = 0; at < chunk.length;) {
      if (filled === partBytes) {
        yield { bytes: part, isLast: false }
        filled = 0
      }
      const piece = chunk.subarray(at, at + partBytes - filled)
      part.set(piece, filled)
      filled += piece.length
      at += piece.length
    }
  }
  yield { bytes: part.subarray(0, filled), isLast: true }
}
