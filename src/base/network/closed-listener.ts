/** Whether a connection failed because nothing listens at its address. ENOENT is a missing Unix socket. */
export function isClosedListener({ code, syscall }: NodeJS.ErrnoException): boolean {
  return syscall === 'connect' && (code === 'ECONNREFUSED' || code === 'ENOENT')
}
