/**
 * An HTTP/2 server (RFC 9113) with HPACK (RFC 7541), optimized for many small requests. Each
 * connection batches the output of one event loop turn into a single write and caches repeated
 * header blocks. It is independent of gRPC.
 *
 * An {@link Http2Connection} owns an accepted plaintext or TLS socket. It passes each request to
 * `onStream` as an {@link Http2Stream} with its {@link RequestHeaders}:
 *
 *     const flushScheduler = new FlushScheduler()
 *     const noContent = new PreparedHeaders([{ name: ':status', value: '204' }])
 *     createServer({ noDelay: true }, (socket) => {
 *       new Http2Connection(socket, { settings, flushScheduler, nowMs, onClose, onInternalError,
 *         onStream: (stream) => stream.respond(noContent, true) })
 *     })
 *
 * All client-driven resource use is bounded: open streams, header list size, no-op frames, resets,
 * pings, settings, unconsumed requests and unread responses. A protocol violation closes the stream
 * or connection with the error that the RFC specifies. Call `tick` periodically to close dead
 * connections.
 *
 * Server push, priorities (parsed but ignored) and the HTTP/1.1 upgrade are not supported, because
 * gRPC does not need them.
 */
export { type ConnectionOptions, Http2Connection } from './connection.js'
export { FlushScheduler } from './frame-writer.js'
export { PreparedHeaders, type RequestHeaders } from './headers.js'
export type { OutgoingField } from './hpack/encoder.js'
export type { HeaderField } from './hpack/tables.js'
export { keepaliveSchedule } from './keepalive.js'
export { errorCodes, type OwnSettings } from './protocol.js'
export { narrowWindowBytes, WindowGrants } from './receive-windows.js'
export type { Http2Stream, StreamListener } from './stream.js'
