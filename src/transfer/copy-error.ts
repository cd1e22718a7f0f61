/**
 * Rejects a comparison, copy or move, and nothing has changed. The message names no flag and quotes
 * no value.
 */
export class CopyError extends Error {
  override readonly name = 'CopyError'
  readonly kind:
    | 'invalid'
    | 'no-keys'
    | 'needs-force'
    | 'too-large'
    | 'denied'
    | 'conflict'
    | 'rules-left'

  constructor(kind: CopyError['kind'], message: string, options?: { cause: unknown }) {
    super(message, options)
    this.kind = kind
  }
}
