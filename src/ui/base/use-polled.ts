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
  useRepeated(async () => setRound(steps.current++), intervalMs)
  return useLoaded(load, causes, String(round))
}
