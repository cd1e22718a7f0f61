/**
 * Tells the code that accepted a connection whether it is idle, and so may be closed to free its
 * descriptor. Each layer in between, such as TLS or an I/O thread, passes the report on.
 */
import type { Socket } from 'node:net'

const idleEvent = 'metastore:idle'

export function reportIdle(socket: Socket, isIdle: boolean): void {
  socket.emit(idleEvent, isIdle)
}

export function onIdleReport(socket: Socket, listener: (isIdle: boolean) => void): void {
  socket.on(idleEvent, listener)
}
