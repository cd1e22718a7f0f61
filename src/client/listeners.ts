import { abridge, escapeControls } from '../base/encoding/quoting.js'
import { messageOf } from '../base/errors/errors.js'

/** Calls a user's listener. If it throws or rejects, the error goes to `onFailure`. */
export function callListener<T>(
  listener: (value: T) => unknown,
  value: T,
  onFailure: (error: unknown) => void = warn,
): void {
  try {
    const result = listener(value)
    if (result !== undefined) Promise.resolve(result).catch(onFailure)
  } catch (error) {
    onFailure(error)
  }
}

/** Reports an error that nobody listens for, without crashing the process. */
export function warn(error: unknown): void {
  process.emitWarning(abridge(escapeControls(messageOf(error))), 'MetastoreWarning')
}
