import { setImmediate } from '../../../base/time/timers.js'
import type { Exchange, ExchangeListener } from '../transport/exchange.js'
import { chunkLength, type JsonEncoder } from './json-encoder.js'

/** Encoding pauses while this much JSON is unsent. */
export const highWaterMarkBytes = 2 * chunkLength

/**
 * As in etcd, a longer HTTP/1.1 response is one chunk and has no content length. Perl's Net::Etcd
 * waits for a whole chunk, but otherwise parses only what its first read of the socket returns.
 */
const maxUnchunkedBytes = 2048

const successFields = {
  'content-type': 'application/json',
  // etcd's gateway forwards this gRPC response header.
  'grpc-metadata-content-type': 'application/grpc',
}

/** One line of the body: `prefix`, the message if there is one, and `suffix`. */
interface Line {
  prefix: string
  encoder: JsonEncoder | undefined
  readonly suffix: string
  /** The protobuf size of the message. */
  readonly sizeBytes: number
  /** How much of `sizeBytes` the chunks so far account for. */
  writtenBytes: number
  /** Set until the exchange has been told the line's size, if it needs that. */
  measurement?: Measurement | undefined
}

interface Measurement {
  jsonBytes: number
  readonly createEncoder: (() => JsonEncoder) | undefined
}

/** A message that arrives in parts, twice. */
interface PartedMessage {
  /** Takes the first pass, if the exchange needs the size. */
  readonly measured: JsonEncoder | undefined
  readonly written: JsonEncoder
  receivedBytes: number
  /** How much of the first pass the listener has been told of. */
  reportedBytes: number
}

interface UnsentChunk {
  jsonBytes: number
  readonly messageBytes: number
}

/**
 * Writes the body of a successful response as fast as the client reads it. Messages wait in protobuf
 * form, and a large one is converted one chunk per event loop turn.
 */
export class JsonResponse implements ExchangeListener {
  readonly #exchange: Exchange
  readonly #listener: ExchangeListener
  #lines: Line[] = []
  #parted: PartedMessage | undefined
  #unsentChunks: UnsentChunk[] = []
  #unsentBytes = 0
  #hasBegun = false
  #isUnary = false
  #isEnding = false
  #isClosed = false
  /** Whether a write is running or scheduled. */
  #isWriting = false

  /**
   * `listener` is told of progress in protobuf bytes, because those are what a waiting response holds
   * in memory. They add up to the sizes of the messages.
   */
  constructor(exchange: Exchange, listener: ExchangeListener) {
    this.#exchange = exchange
    this.#listener = listener
    exchange.listener = this
  }

  /** Whether it is too late for an HTTP error status. */
  get hasBegun(): boolean {
    return this.#hasBegun
  }

  /** Sends the only message of a unary call, and ends the response. */
  sendOnly(createEncoder: () => JsonEncoder, sizeBytes: number): void {
    this.#isUnary = true
    this.#isEnding = true
    this.#addWhole('', '\n', sizeBytes, createEncoder)
  }

  /**
   * Like {@link sendOnly}, for a message that is too large to hold. All of its parts must be passed
   * twice: first to be measured, then to be sent. Both passes count as progress.
   */
  sendPart(part: Buffer, createEncoder: () => JsonEncoder, sizeBytes: number): void {
    if (this.#isClosed) return
    this.#parted ??= this.#addParted(createEncoder, sizeBytes)
    const parted = this.#parted
    const encoder = parted.receivedBytes < sizeBytes ? parted.measured : parted.written
    parted.receivedBytes += part.length
    if (encoder === undefined) setImmediate(() => this.#listener.onSent(part.length))
    else encoder.append(part)
    if (!this.#isWriting) this.#scheduleWrite()
  }

  /** Sends one message of a stream. */
  sendResult(createEncoder: () => JsonEncoder, sizeBytes: number): void {
    this.#addWhole('{"result":', '}\n', sizeBytes, createEncoder)
  }

  /** Reports a stream's failure after its messages. */
  sendError(body: object): void {
    this.#addWhole(JSON.stringify(body), '\n', 0)
  }

  /** Ends the response after its messages. */
  end(): void {
    this.#isEnding = true
    if (!this.#isWriting) this.#write()
  }

  /** Drops the unsent messages and aborts the exchange. */
  abort(): void {
    this.#close()
    this.#exchange.abort()
  }

  onSent(bytes: number): void {
    let messageBytes = 0
    for (let rest = bytes; rest > 0;) {
      const chunk = this.#unsentChunks[0]
      if (chunk === undefined) break
      const taken = Math.min(rest, chunk.jsonBytes)
      rest -= taken
      chunk.jsonBytes -= taken
      this.#unsentBytes -= taken
      if (chunk.jsonBytes > 0) break
      messageBytes += chunk.messageBytes
      this.#unsentChunks.shift()
    }
    if (!this.#isWriting) this.#scheduleWrite()
    if (messageBytes > 0) this.#listener.onSent(messageBytes)
  }

  onLost(): void {
    this.#close()
    this.#listener.onLost()
  }

  #close(): void {
    this.#isClosed = true
    this.#lines = []
    this.#parted = undefined
    this.#unsentChunks = []
  }

  #addWhole(
    prefix: string,
    suffix: string,
    sizeBytes: number,
    createEncoder?: () => JsonEncoder,
  ): void {
    const measurement = this.#exchange.needsMessageSizes
      ? { jsonBytes: 0, createEncoder }
      : undefined
    this.#add({
      prefix,
      encoder: createEncoder?.(),
      suffix,
      sizeBytes,
      writtenBytes: 0,
      measurement,
    })
  }

  #addParted(createEncoder: () => JsonEncoder, sizeBytes: number): PartedMessage {
    const measured = this.#exchange.needsMessageSizes ? createEncoder() : undefined
    const written = createEncoder()
    this.#isEnding = true
    this.#begin()
    this.#add({
      prefix: '',
      encoder: measured ?? written,
      suffix: '\n',
      sizeBytes,
      writtenBytes: 0,
      measurement: measured && { jsonBytes: 0, createEncoder: () => written },
    })
    return { measured, written, receivedBytes: 0, reportedBytes: 0 }
  }

  #add(line: Line): void {
    if (this.#isClosed) return
    this.#lines.push(line)
    if (!this.#isWriting) this.#write()
  }

  get #canWrite(): boolean {
    const [line] = this.#lines
    return line !== undefined && !line.encoder?.isStarved && this.#unsentBytes < highWaterMarkBytes
  }

  #scheduleWrite(): void {
    this.#isWriting = this.#canWrite
    if (this.#isWriting) setImmediate(() => this.#write())
  }

  /** Never throws, because the caller may be sending an event to many watchers. */
  #write(): void {
    this.#isWriting = true
    try {
      for (let length = 0; length < chunkLength && this.#canWrite;) {
        const line = this.#lines[0] as Line
        length += line.measurement ? this.#measure(line, line.measurement) : this.#writeChunk(line)
        this.#reportMeasured(line)
      }
      if (this.#isEnding && this.#lines.length === 0 && !this.#isClosed) {
        this.#isClosed = true
        this.#begin()
        this.#exchange.end()
      }
    } catch (thrown) {
      this.#exchange.fail(thrown)
      this.onLost()
    }
    this.#scheduleWrite()
  }

  /**
   * Measures one more chunk, and returns the length of the text that it discarded. A message of
   * several chunks is converted twice, so that its JSON is never in memory as a whole.
   */
  #measure(line: Line, measurement: Measurement): number {
    const text = line.encoder?.next() ?? ''
    const isFirst = measurement.jsonBytes === 0
    measurement.jsonBytes += Buffer.byteLength(text)
    if (this.#isUnary && measurement.jsonBytes <= maxUnchunkedBytes) {
      line.measurement = undefined
      line.prefix += text
      return 0
    }
    this.#begin()
    if (line.encoder?.isDone === false) return text.length
    line.measurement = undefined
    this.#exchange.startMessage(
      measurement.jsonBytes + Buffer.byteLength(line.prefix + line.suffix),
    )
    if (isFirst) line.prefix += text
    else line.encoder = measurement.createEncoder?.()
    return isFirst ? 0 : text.length
  }

  /** Frees the parts that have been measured, which makes the next ones arrive. */
  #reportMeasured({ sizeBytes }: Line): void {
    const parted = this.#parted
    if (parted?.measured === undefined) return
    const { isDone, readBytes } = parted.measured
    const bytes = (isDone ? sizeBytes : readBytes) - parted.reportedBytes
    if (bytes <= 0) return
    parted.reportedBytes += bytes
    this.#listener.onSent(bytes)
  }

  /** Returns the length of the chunk. */
  #writeChunk(line: Line): number {
    const { encoder, sizeBytes, writtenBytes } = line
    let text = line.prefix + (encoder?.next() ?? '')
    line.prefix = ''
    const isLast = encoder === undefined || encoder.isDone
    // Hold back one byte, so that the message counts as unsent until its last chunk is sent.
    line.writtenBytes = isLast ? sizeBytes : Math.min(encoder.readBytes, sizeBytes - 1)
    if (isLast) {
      text += line.suffix
      this.#lines.shift()
    }
    const messageBytes = line.writtenBytes - writtenBytes
    if (isLast && this.#isUnary && !this.#hasBegun) {
      // A response of one chunk has a content length, and needs only one write.
      this.#hasBegun = true
      this.#isClosed = true
      this.#noteUnsent(Buffer.byteLength(text), messageBytes)
      this.#exchange.respond(200, successFields, text)
    } else {
      const bytes = Buffer.from(text)
      this.#begin()
      this.#noteUnsent(bytes.length, messageBytes)
      this.#exchange.write(bytes)
    }
    return text.length
  }

  #noteUnsent(jsonBytes: number, messageBytes: number): void {
    this.#unsentBytes += jsonBytes
    this.#unsentChunks.push({ jsonBytes, messageBytes })
  }

  #begin(): void {
    if (this.#hasBegun) return
    this.#hasBegun = true
    this.#exchange.begin(200, successFields)
  }
}
