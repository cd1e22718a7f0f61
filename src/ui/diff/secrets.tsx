import { useMemo, useState } from 'preact/hooks'
import { maskDiff, type ValuePair } from '../../domain/keys/secrets.js'
import type { Bytes } from '../base/bytes.js'
import type { DiffValues } from './row-values.js'

export interface Secrets extends ValuePair {
  /** Whether the values have a secret, revealed or not. */
  readonly exist: boolean
  readonly isMasked: boolean
  readonly toggle: () => void
}

/** Returns the values to display. Revealed secrets are masked again when `view` changes. */
export function useSecrets(key: Bytes, values: DiffValues, view?: unknown): Secrets {
  const { before, after, counterpart } = values
  const masked = useMemo(
    () => maskDiff(key, values, counterpart),
    [key, before, after, counterpart],
  )
  // A new object for each visit, so that returning to a view does not reveal it again.
  const visit = useMemo(() => ({}), [key, view])
  const [revealed, setRevealed] = useState<object>()
  const isMasked = masked !== undefined && revealed !== visit
  return {
    ...(isMasked ? masked : { before, after }),
    exist: masked !== undefined,
    isMasked,
    toggle: () => setRevealed(isMasked ? visit : undefined),
  }
}

export function RevealButton({ secrets }: { readonly secrets: Secrets }) {
  if (!secrets.exist) return null
  return (
    <button type="button" class="link" onClick={secrets.toggle}>
      {secrets.isMasked ? 'Reveal' : 'Hide'}
    </button>
  )
}

/** The line above a value or diff that has secrets. */
export function SecretsBar({ secrets }: { readonly secrets: Secrets }) {
  if (!secrets.exist) return null
  return (
    <div class="secrets">
      <span class="quiet">{secrets.isMasked ? 'Secrets are masked.' : 'Secrets are visible.'}</span>
      <RevealButton secrets={secrets} />
    </div>
  )
}
