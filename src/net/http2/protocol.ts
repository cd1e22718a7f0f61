/** Frame types (RFC 9113, section 6). */
export const frameTypes = {
  data: 0x0,
  headers: 0x1,
  priority: 0x2,
  resetStream: 0x3,
  settings: 0x4,
  pushPromise: 0x5,
  ping: 0x6,
  goAway: 0x7,
  windowUpdate: 0x8,
  continuation: 0x9,
} as const

/** Frame flags (RFC 9113, section 6). `acknowledge` applies to SETTINGS and PING. */
export const flags = {
  endStream: 0x1,
  acknowledge: 0x1,
  endHeaders: 0x4,
  padded: 0x8,
  priority: 0x20,
} as const

/** Error codes (RFC 9113, section 7). */
export const errorCodes = {
  noError: 0x0,
  protocolError: 0x1,
  internalError: 0x2,
  flowControlError: 0x3,
  settingsTimeout: 0x4,
  streamClosed: 0x5,
  frameSizeError: 0x6,
  refusedStream: 0x7,
  cancel: 0x8,
  compressionError: 0x9,
  connectError: 0xa,
  enhanceYourCalm: 0xb,
} as const

export const frameHeaderBytes = 9

/** The largest frame payload that we accept, which is the protocol default. */
export const maxFrameBytes = 16_384

/** Initial and maximum flow-control window sizes. */
export const defaultWindowBytes = 65_535
export const maxWindowBytes = 0x7fff_ffff

/** The first bytes of each connection (RFC 9113, section 3.4). */
export const clientPreface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', 'latin1')

/** A protocol violation that closes the connection with GOAWAY. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

export function protocolError(message: string): ConnectionError {
  return new ConnectionError(errorCodes.protocolError, message)
}

/** A protocol violation that resets one stream with RST_STREAM. */
export class StreamError extends Error {
  override readonly name = 'StreamError'
  readonly streamId: number
  readonly code: number

  constructor(streamId: number, code: number, message: string) {
    super(message)
    this.streamId = streamId
    this.code = code
  }
}

/** Setting identifiers (RFC 9113, 6.5.2). */
const ids = {
  headerTableSize: 0x1,
  enablePush: 0x2,
  maxConcurrentStreams: 0x3,
  initialWindowSize: 0x4,
  maxFrameSize: 0x5,
  maxHeaderListSize: 0x6,
} as const

const entryBytes = 6
/** The largest MAX_FRAME_SIZE that the protocol allows. */
const maxSettableFrameBytes = 0xff_ffff

/** The client settings that affect a server. */
export class PeerSettings {
  headerTableBytes = 4096
  /**
   * The smallest size since the previous frame. A frame may set the size several times, and each
   * decrease evicts entries.
   */
  minHeaderTableBytes = 4096
  initialWindowBytes = defaultWindowBytes
  maxFrameBytes = maxFrameBytes

  /**
   * Reads the payload of a SETTINGS frame. Unknown settings are ignored.
   * @throws ConnectionError on a value out of bounds
   */
  apply(bytes: Buffer, start: number, end: number): void {
    if ((end - start) % entryBytes !== 0) {
      throw new ConnectionError(errorCodes.frameSizeError, 'invalid SETTINGS length')
    }
    this.minHeaderTableBytes = this.headerTableBytes
    for (let at = start; at < end; at += entryBytes) {
      this.#set(bytes.readUInt16BE(at), bytes.readUInt32BE(at + 2))
    }
  }

  #set(id: number, value: number): void {
    switch (id) {
      case ids.headerTableSize:
        this.headerTableBytes = value
        this.minHeaderTableBytes = Math.min(this.minHeaderTableBytes, value)
        return
      case ids.enablePush:
        if (value > 1) throw outOfBounds('ENABLE_PUSH', value)
        return
      case ids.initialWindowSize:
        if (value > maxWindowBytes) {
          throw outOfBounds('INITIAL_WINDOW_SIZE', value, errorCodes.flowControlError)
        }
        this.initialWindowBytes = value
        return
      case ids.maxFrameSize:
        if (value < maxFrameBytes || value > maxSettableFrameBytes) {
          throw outOfBounds('MAX_FRAME_SIZE', value)
        }
        this.maxFrameBytes = value
    }
  }
}

/** The settings that a server sends to its clients. */
export interface OwnSettings {
  readonly maxConcurrentStreams: number
  readonly initialWindowBytes: number
  /** Maximum size of a request's headers, both decoded and encoded. */
  readonly maxHeaderListBytes: number
}

/** Returns the SETTINGS frame payload. */
export function encodeSettings(settings: OwnSettings): Buffer {
  const entries = [
    [ids.maxConcurrentStreams, settings.maxConcurrentStreams],
    [ids.initialWindowSize, settings.initialWindowBytes],
    [ids.maxHeaderListSize, settings.maxHeaderListBytes],
  ] as const
  const bytes = Buffer.alloc(entries.length * entryBytes)
  for (const [index, [id, value]] of entries.entries()) {
    bytes.writeUInt16BE(id, index * entryBytes)
    bytes.writeUInt32BE(value, index * entryBytes + 2)
  }
  return bytes
}

function outOfBounds(name: string, value: number, code: number = errorCodes.protocolError) {
  return new ConnectionError(code, `invalid SETTINGS_${name}: ${value}`)
}
