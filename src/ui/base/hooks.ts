import { createContext } from 'preact'
import { useCallback, useContext, useEffect, useRef, useState } from 'preact/hooks'
import type { Status } from './messages.js'
import type { Server } from './server.js'

/** What every part of the page may use. */
export interface Surroundings {
  readonly server: Server
  /** The last answer to the question how the member is. */
  readonly status: Status | undefined
  /** Grows with each change of a key. */
  readonly revision: string
  /** Whether the page offers to change anything. */
  readonly mayEdit: boolean
  /** Says something in passing, perhaps with a way back. */
  readonly tell: (text: string, undo?: () => Promise<void>) => void
}

export const SurroundingsContext = createContext<Surroundings | undefined>(undefined)

export function useSurroundings(): Surroundings {
  const surroundings = useContext(SurroundingsContext)
  if (surroundings === undefined) throw new Error('useSurroundings must be called inside App')
  return surroundings
}

export interface Loaded<T> {
  /** The last answer, also while a newer one is awaited. */
  readonly value: T | undefined
  readonly error: Error | undefined
  readonly reload: () => void
}

/** Loads again whenever one of `causes` changes. An answer that comes after a newer question is dropped. */
export function useLoaded<T>(load: () => Promise<T>, causes: readonly unknown[]): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, 'reload'>>({
    value: undefined,
    error: undefined,
  })
  const [round, setRound] = useState(0)
  useEffect(() => {
    let isWanted = true
    load().then(
      (value) => isWanted && setState({ value, error: undefined }),
      (error) => isWanted && setState(({ value }) => ({ value, error })),
    )
    return () => {
      isWanted = false
    }
  }, [...causes, round])
  return { ...state, reload: useCallback(() => setRound((last) => last + 1), []) }
}

/** Calls `step` at once, and again so long after it has ended, while somebody can see the page. */
export function useRepeated(step: () => Promise<void>, intervalMs: number): void {
  const latest = useRef(step)
  latest.current = step
  useEffect(() => {
    let timer: number | undefined
    let isOpen = true
    const run = async () => {
      clearTimeout(timer)
      if (document.visibilityState === 'visible') await latest.current()
      clearTimeout(timer)
      if (isOpen) timer = window.setTimeout(run, intervalMs)
    }
    run()
    document.addEventListener('visibilitychange', run)
    return () => {
      isOpen = false
      clearTimeout(timer)
      document.removeEventListener('visibilitychange', run)
    }
  }, [intervalMs])
}

/** The value, once it has not changed for a moment: not every letter is worth a question. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(() => value), 150)
    return () => clearTimeout(timer)
  }, [value])
  return settled
}
