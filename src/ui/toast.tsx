import { useEffect } from 'preact/hooks'
import { useSurroundings } from './base/hooks.js'
import { Icon } from './base/icon.js'

/** A toast message. */
export interface Said {
  readonly text: string
  readonly undo: (() => Promise<void>) | undefined
}

/** Long enough to read it and to reach the button. */
const shownForMs = 10_000

export function Toast({ said, onGone }: { readonly said: Said | undefined; onGone(): void }) {
  const { mayEdit } = useSurroundings()
  useEffect(() => {
    if (said === undefined) return undefined
    const timer = setTimeout(onGone, shownForMs)
    return () => clearTimeout(timer)
  }, [said])
  return (
    <div class="toast" role="status">
      {said !== undefined && (
        <div>
          <span>{said.text}</span>
          {mayEdit && said.undo !== undefined && (
            <button
              type="button"
              onClick={() => {
                onGone()
                said.undo?.()
              }}
            >
              Undo
            </button>
          )}
          <button type="button" aria-label="Close" onClick={onGone}>
            <Icon name="close" />
          </button>
        </div>
      )}
    </div>
  )
}
