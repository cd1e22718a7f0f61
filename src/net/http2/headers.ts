import { excerpt, quote } from '../../base/encoding/quoting.js'
import { type DecodedBlock, HpackDecoder } from './hpack/decoder.js'
import { HpackEncoder, type OutgoingField } from './hpack/encoder.js'
import { type HeaderField, HpackError } from './hpack/tables.js'
import { ConnectionError, errorCodes } from './protocol.js'

/** Frequently sent header fields. Each connection caches their encoding. */
export class PreparedHeaders {
  readonly fields: readonly OutgoingField[]

  constructor(fields: readonly OutgoingField[]) {
    this.fields = fields
  }
}

/** Large enough for the few fields that responses repeat. */
const encoderTableBytes = 1024

/** Encodes the header blocks that a connection sends. */
export class HeaderEncoder {
  readonly #encoder = new HpackEncoder({ maxTableBytes: encoderTableBytes })
  /** Cached encodings, valid until the dynamic table changes. */
  readonly #blocks = new Map<PreparedHeaders, Buffer>()
  #blocksVersion = -1

  /** Applies the client's SETTINGS_HEADER_TABLE_SIZE. */
  setPeerTableBytes(bytes: number): void {
    this.#encoder.setPeerTableBytes(bytes)
  }

  encode(fields: PreparedHeaders | readonly OutgoingField[]): Buffer {
    if (!(fields instanceof PreparedHeaders)) return this.#encoder.encode(fields)
    const encoder = this.#encoder
    if (this.#blocksVersion !== encoder.tableVersion) {
      this.#blocks.clear()
      this.#blocksVersion = encoder.tableVersion
    }
    const known = this.#blocks.get(fields)
    if (known !== undefined) return known
    const block = encoder.encode(fields.fields)
    if (this.#blocksVersion === encoder.tableVersion) this.#blocks.set(fields, block)
    return block
  }
}

/**
 * Entry count and entry size limits of the header block cache. Clients repeat a few short blocks.
 */
const maxRememberedBlocks = 64
const maxRememberedBytes = 256

/** Decodes the header blocks that a connection receives. */
export class HeaderDecoder {
  readonly #decoder: HpackDecoder
  /** Decoded headers keyed by header block (latin1), valid until the dynamic table changes. */
  readonly #requests = new Map<string, RequestHeaders>()
  #requestsVersion = 0
  /**
   * The most recent cached block. It is checked first because clients often repeat the same call.
   */
  readonly #lastBlock = Buffer.allocUnsafe(maxRememberedBytes)
  #lastBytes = 0
  #lastRequest: RequestHeaders | undefined

  constructor(maxListBytes: number) {
    this.#decoder = new HpackDecoder({ maxTableBytes: 4096, maxListBytes })
  }

  /**
   * Returns the request headers, or an error message if the request is malformed. Identical blocks
   * usually return the same object.
   * @throws ConnectionError if the block cannot be decoded
   */
  decodeRequest(bytes: Buffer, start: number, end: number): RequestHeaders | string {
    if (this.#requestsVersion !== this.#decoder.tableVersion) this.#forgetRequests()
    if (this.#lastRequest !== undefined && this.#isLastBlock(bytes, start, end)) {
      return this.#lastRequest
    }
    const isShort = end - start <= maxRememberedBytes
    const key = isShort ? bytes.toString('latin1', start, end) : ''
    const known = isShort ? this.#requests.get(key) : undefined
    const request = known ?? this.#decodeNewRequest(bytes.subarray(start, end))
    const isTableUnchanged = this.#requestsVersion === this.#decoder.tableVersion
    if (typeof request === 'string' || !isShort || !isTableUnchanged) return request
    if (known === undefined) this.#remember(key, request)
    this.#lastRequest = request
    this.#lastBytes = bytes.copy(this.#lastBlock, 0, start, end)
    return request
  }

  /** @throws ConnectionError when the block cannot be decoded */
  decode(block: Buffer): DecodedBlock {
    try {
      return this.#decoder.decode(block)
    } catch (thrown) {
      if (!(thrown instanceof HpackError)) throw thrown
      throw new ConnectionError(errorCodes.compressionError, thrown.message)
    }
  }

  #decodeNewRequest(block: Buffer): RequestHeaders | string {
    const { tooLarge, fields } = this.decode(block)
    return tooLarge ? 'too many header fields' : RequestHeaders.of(fields)
  }

  /** For short blocks, a loop is faster than `Buffer.compare`. */
  #isLastBlock(bytes: Buffer, start: number, end: number): boolean {
    const length = this.#lastBytes
    if (end - start !== length) return false
    const block = this.#lastBlock
    for (let at = 0; at < length; at++) if (block[at] !== bytes[start + at]) return false
    return true
  }

  #remember(key: string, request: RequestHeaders): void {
    if (this.#requests.size >= maxRememberedBlocks) this.#requests.clear()
    this.#requests.set(key, request)
  }

  #forgetRequests(): void {
    this.#requests.clear()
    this.#requestsVersion = this.#decoder.tableVersion
    this.#lastRequest = undefined
  }
}

/** Request headers, validated according to RFC 9113, 8.2 and 8.3. */
export class RequestHeaders {
  readonly method: string
  readonly path: string
  /** The requested host and port. If undefined, the client may have sent `host` instead. */
  readonly authority: string | undefined
  /** Excludes pseudo-headers such as `:path`. */
  readonly fields: readonly HeaderField[]
  readonly contentLength: number | undefined

  private constructor(pseudo: ReadonlyMap<string, string>, fields: readonly HeaderField[]) {
    this.method = pseudo.get(':method') ?? ''
    this.path = pseudo.get(':path') ?? ''
    this.authority = pseudo.get(':authority')
    this.fields = fields
    const length = this.get('content-length')
    this.contentLength = length === undefined ? undefined : Number(length)
  }

  /** Returns a header value. `name` must be lowercase. Multiple values are joined with `, `. */
  get(name: string): string | undefined {
    let found: string | undefined
    for (const field of this.fields) {
      if (field.name === name)
        found = found === undefined ? field.value : `${found}, ${field.value}`
    }
    return found
  }

  /** Validates a field list. Returns an error message if the request is malformed. */
  static of(list: readonly HeaderField[]): RequestHeaders | string {
    const pseudo = new Map<string, string>()
    let at = 0
    for (; at < list.length; at++) {
      const field = list[at]
      if (field === undefined || !field.name.startsWith(':')) break
      if (!requestPseudoFields.has(field.name))
        return `unknown pseudo-header ${excerpt(field.name)}`
      if (pseudo.has(field.name)) return `duplicate ${field.name}`
      if (hasForbiddenByte(field.value)) return `invalid character in ${field.name}`
      pseudo.set(field.name, field.value)
    }
    for (const name of [':method', ':scheme', ':path']) {
      if (!pseudo.get(name)) return `missing ${name}`
    }
    const fields = list.slice(at)
    const mistake = findHeaderError(fields)
    if (mistake !== undefined) return mistake
    const headers = new RequestHeaders(pseudo, fields)
    const { contentLength } = headers
    const isLength = contentLength === undefined || Number.isSafeInteger(contentLength)
    return isLength ? headers : 'invalid content-length'
  }
}

const requestPseudoFields: ReadonlySet<string> = new Set([
  ':method',
  ':scheme',
  ':path',
  ':authority',
])

/** Connection-specific headers, which HTTP/2 forbids. */
const connectionFields: ReadonlySet<string> = new Set([
  'connection',
  'proxy-connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
])

/** Validates regular headers or trailers. Returns an error message if they are malformed. */
export function findHeaderError(fields: readonly HeaderField[]): string | undefined {
  for (const { name, value } of fields) {
    if (!isFieldName(name)) return `invalid header name ${quote(name)}`
    if (hasForbiddenByte(value)) return `invalid character in ${excerpt(name)}`
    if (connectionFields.has(name)) return `${name} is not allowed in HTTP/2`
    if (name === 'te' && value !== 'trailers') return `invalid te: ${excerpt(value)}`
    if (name === 'content-length' && !/^\d+$/.test(value))
      return `invalid content-length: ${excerpt(value)}`
  }
  return undefined
}

/** A lowercase token (RFC 9110, 5.6.2). */
function isFieldName(name: string): boolean {
  return /^[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name)
}

function hasForbiddenByte(value: string): boolean {
  return /[\0\r\n]|^[ \t]|[ \t]$/.test(value)
}
