import type { Socket } from 'node:net'

const withoutCertificate = new WeakSet<Socket>()

/**
 * Whether the connection was accepted without the certificate that its listener requires.
 * `authorized` does not tell, because it is true for a resumed session that never had one.
 */
export function lacksCertificate(socket: Socket): boolean {
  return withoutCertificate.has(socket)
}

export function markWithoutCertificate(socket: Socket): void {
  withoutCertificate.add(socket)
}
