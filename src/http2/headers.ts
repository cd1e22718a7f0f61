import { excerpt, quote } from '../base/quoting.js'
import { type DecodedBlock, HpackDecoder } from './hpack/decoder.js'
import { HpackEncoder, type OutgoingField } from './hpack/encoder.js'
import { type HeaderField, HpackError } from './hpack/tables.js'
import { ConnectionError, errorCodes } from './protocol.js'

/** Header fields that are sent often. Each connection encodes them once, and then sends the same bytes. */
export class PreparedHeaders {
  readonly fields: readonly OutgoingField[]

  constructor(fields: readonly OutgoingField[]) {
    this.fields = fields
  }
}

/** Room for the few fields that responses repeat. */
const encoderTableBytes = 1024

/** Encodes the header blocks that a connection sends. */
export class HeaderEncoder {
  readonly #encoder = new HpackEncoder({ maxTableBytes: encoderTableBytes })
  /** Blocks by what they were made of. They hold as long as the dynamic table does not change. */
  readonly #blocks = new Map<PreparedHeaders, Buffer>()
  #blocksVersion = -1

  /** The client's SETTINGS_HEADER_TABLE_SIZE. */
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

/** How many header blocks of requests are remembered, and how long each may be. Clients repeat a few short ones. */
const maxRememberedBlocks = 64
const maxRememberedBytes = 256

/** Decodes the header blocks that a connection receives. */
export class HeaderDecoder {
  readonly #decoder: HpackDecoder
  /** Requests by their header blocks, in latin1. They hold as long as the dynamic table does not change. */
  readonly #requests = new Map<string, RequestHeaders>()
  #requestsVersion = 0
  /** The last remembered block, which is compared first: many clients make the same call again and again. */
  readonly #lastBlock = Buffer.allocUnsafe(maxRememberedBytes)
  #lastBytes = 0
  #lastRequest: RequestHeaders | undefined

  constructor(maxListBytes: number) {
    this.#decoder = new HpackDecoder({ maxTableBytes: 4096, maxListBytes })
  }

  /**
   * The headers of a request; a string says why the request is malformed. Equal blocks mostly get the same object.
   * @throws ConnectionError when the block cannot be decoded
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

  /** Compares byte by byte, which is faster than Node's comparison for so few. */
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

/** The header fields of a request, after the checks of RFC 9113, 8.2 and 8.3. */
export class RequestHeaders {
  readonly method: string
  readonly path: string
  /** The host and port that the client asked for; undefined: it says so in `host`, if at all. */
  readonly authority: string | undefined
  /** Without the pseudo-header fields, such as `:path`. */
  readonly fields: readonly HeaderField[]
  /** undefined: the request does not say how long its body is. */
  readonly contentLength: number | undefined

  private constructor(pseudo: ReadonlyMap<string, string>, fields: readonly HeaderField[]) {
    this.method = pseudo.get(':method') ?? ''
    this.path = pseudo.get(':path') ?? ''
    this.authority = pseudo.get(':authority')
    this.fields = fields
    const length = this.get('content-length')
    this.contentLength = length === undefined ? undefined : Number(length)
  }

  /** The value of a field, whose name is given in lower case. Several values are joined by `, `. */
  get(name: string): string | undefined {
    let found: string | undefined
    for (const field of this.fields) {
      if (field.name === name)
        found = found === undefined ? field.value : `${found}, ${field.value}`
    }
    return found
  }

  /** The headers that a list of fields makes; a string says why the request is malformed. */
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
    const mistake = findMistake(fields)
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

/** Fields about the connection, which HTTP/2 forbids. */
const connectionFields: ReadonlySet<string> = new Set([
  'connection',
  'proxy-connection',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
])

/** Why a list of header fields or trailers, without pseudo-header fields, is malformed; undefined: it is not. */
export function findMistake(fields: readonly HeaderField[]): string | undefined {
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

/** A token of RFC 9110, 5.6.2, in lower case. */
function isFieldName(name: string): boolean {
  return /^[!#$%&'*+\-.^_`|~0-9a-z]+$/.test(name)
}

function hasForbiddenByte(value: string): boolean {
  return /[\0\r\n]|^[ \t]|[ \t]$/.test(value)
}
