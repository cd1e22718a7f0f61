import { useMemo } from 'preact/hooks'

/**
 * Makes a double click or a held Enter activate one control once. The repeat would otherwise hit
 * whatever has appeared under the pointer or taken the focus.
 */
export function ignoreRepeatedInput(): void {
  const ignoreOn = (controls: string, event: Event): void => {
    if (!(event.target as Element).closest?.(controls)) return
    event.preventDefault()
    event.stopPropagation()
  }
  // Without `mousedown`, the second click would still move the focus.
  for (const type of ['mousedown', 'click'] as const) {
    addEventListener(type, (event) => event.detail > 1 && ignoreOn('button, .check', event), true)
  }
  addEventListener(
    'keydown',
    (event) => event.repeat && event.key === 'Enter' && ignoreOn('button, input', event),
    true,
  )
}

/** Runs one write for each revision of a key, unless it fails. A second would conflict with the first. */
export function useOneWrite(modRevision: string): (write: () => Promise<boolean>) => Promise<void> {
  const state = useMemo(() => ({ isSent: false }), [modRevision])
  return async (write) => {
    if (state.isSent) return
    state.isSent = true
    state.isSent = await write()
  }
}
