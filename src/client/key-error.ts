import { quote } from '../base/encoding/quoting.js'
import { MetastoreError, messageOf } from '../base/errors/errors.js'

/** A failure of a background task, with the key or prefix that the task works on. */
export class KeyError extends MetastoreError {
  readonly key: string

  /** Keeps the code of `cause` and the start of its message, which callers may match on. */
  constructor(key: string, cause: unknown, kind: 'key' | 'prefix' = 'key') {
    const message = messageOf(cause)
    super(
      cause instanceof MetastoreError ? cause.code : 'server-failed',
      key === '' || message.includes(quote(key)) ? message : `${message} (${kind} ${quote(key)})`,
      { cause, detail: cause instanceof MetastoreError ? cause.detail : undefined },
    )
    this.key = key
  }
}
