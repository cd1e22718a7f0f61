import { useEffect } from 'preact/hooks'

/**
 * Moves focus to the nearest ancestor when the focused element is removed, so keyboard and screen
 * reader users keep their place.
 */
export function useKeptFocus(): void {
  useEffect(() => {
    /** The last focused element and its ancestors. */
    let path: HTMLElement[] = []
    const remember = ({ target }: FocusEvent) => {
      path = []
      for (let place = target as HTMLElement | null; place; place = place.parentElement) {
        path.push(place)
      }
    }
    const observer = new MutationObserver(() => {
      if (document.activeElement !== document.body || path[0]?.isConnected !== false) return
      const place = path.find(({ isConnected }) => isConnected)
      if (place === undefined || !place.closest('main')) return
      place.tabIndex = -1
      place.focus({ preventScroll: true })
    })
    document.addEventListener('focusin', remember)
    observer.observe(document.body, { childList: true, subtree: true })
    return () => {
      document.removeEventListener('focusin', remember)
      observer.disconnect()
    }
  }, [])
}

let requestedAt: string | undefined

/** Asks the control that loads at the link `hash` to take the focus. */
export function requestFocusAt(hash: string): void {
  requestedAt = hash
}

/** Whether {@link requestFocusAt} was called for the current page. It is true only once. */
export function takeFocusRequest(): boolean {
  const isRequested = requestedAt === location.hash
  requestedAt = undefined
  return isRequested
}
