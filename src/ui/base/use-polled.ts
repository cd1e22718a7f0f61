import { useRef, useState } from 'preact/hooks'
import { type Loaded, useLoaded, useRepeated } from './hooks.js'

/** Like {@link useLoaded}, for state that changes without a new revision. */
export function usePolled<T>(
  load: () => Promise<T>,
  causes: readonly unknown[],
  intervalMs: number,
): Loaded<T> {
  const [round, setRound] = useState(0)
  // The first step comes at once, and is the initial load.
  const steps = useRef(0)
  const onLoaded = useRef(() => {})
  // A step lasts until its load has finished, so that a slow one is followed by a pause too.
  const step = () =>
    new Promise<void>((resolve) => {
      onLoaded.current = resolve
      setRound(steps.current++)
    })
  useRepeated(step, intervalMs)
  return useLoaded(() => load().finally(() => onLoaded.current()), causes, String(round))
}
