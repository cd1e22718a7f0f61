import type { Bytes } from '../base/bytes.js'
import { CallError } from '../base/server.js'
import { ReadableKeys } from '../users/readable-keys.js'

export interface LoadErrorProps {
  readonly error: Error
  readonly onChoose: (prefix: Bytes) => void
}

/** Says why keys are not shown. A restricted user is offered those that they can read. */
export function LoadError({ error, onChoose }: LoadErrorProps) {
  const isForbidden = error instanceof CallError && error.isForbidden
  return isForbidden ? <ReadableKeys onChoose={onChoose} /> : <p class="hint">{error.message}</p>
}
