import { createContext } from 'preact'
import { useCallback, useContext, useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Confirm } from './confirmation.js'
import { hasLeader, type Status } from './messages.js'
import { CallError, type Server } from './server.js'

/** Context shared by all components. */
export interface Surroundings {
  readonly server: Server
  /** The latest member status. */
  readonly status: Status | undefined
  /** Whether the member still responds, so that `status` is current. */
  readonly isConnected: boolean
  readonly revision: string
  /** Whether editing controls are shown, and `server` sends writes. */
  readonly mayEdit: boolean
  /** Shows a toast, optionally with an undo action. */
  readonly tell: (text: string, undo?: () => Promise<void>) => void
  readonly confirm: Confirm
  /** The values of `useEntryState`. */
  readonly entryStates: Map<string, unknown>
}

export const SurroundingsContext = createContext<Surroundings | undefined>(undefined)

export function useSurroundings(): Surroundings {
  const surroundings = useContext(SurroundingsContext)
  if (surroundings === undefined) throw new Error('useSurroundings must be called inside App')
  return surroundings
}

export interface Loaded<T> {
  /** The latest result. It is kept while reloading, and out of date after a temporary error. */
  readonly value: T | undefined
  readonly error: Error | undefined
  readonly reload: () => void
  /** Shows a newer value than any load in progress can return, and reloads. */
  readonly replace: (value: T) => void
}

const firstRetryMs = 1000
const maxRetryMs = 30_000

function isTemporary(error: unknown): boolean {
  return error instanceof CallError && error.isTemporary
}

/**
 * Reloads whenever `causes` change, and drops the load in progress. A new `revision` lets that load
 * finish first, because on a slow link to a busy store none would otherwise. After a temporary
 * error, it retries once the member is available. Any other error discards the value.
 */
export function useLoaded<T>(
  load: () => Promise<T>,
  causes: readonly unknown[],
  revision?: string,
): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, 'reload' | 'replace'>>({
    value: undefined,
    error: undefined,
  })
  const { status, isConnected } = useSurroundings()
  const [round, setRound] = useState(0)
  const retries = useRef(0)
  const cancel = useRef(() => {})
  const latest = useRef({ revision, isDone: false })
  useEffect(() => {
    let isWanted = true
    const started = { revision, isDone: false }
    latest.current = started
    const finish: typeof setState = (next) => {
      started.isDone = true
      if (isWanted) setState(next)
    }
    load().then(
      (value) => finish({ value, error: undefined }),
      (error) => finish(({ value }) => ({ value: isTemporary(error) ? value : undefined, error })),
    )
    cancel.current = () => {
      isWanted = false
    }
    return cancel.current
  }, [...causes, round])
  const reload = useCallback(() => setRound((last) => last + 1), [])
  useEffect(() => {
    if (latest.current.isDone && latest.current.revision !== revision) reload()
  }, [revision, state, reload])
  const isAvailable = isConnected && hasLeader(status)
  useEffect(() => {
    if (!isAvailable || !isTemporary(state.error)) {
      retries.current = 0
      return undefined
    }
    const retry = () => latest.current.isDone && reload()
    const timer = setTimeout(retry, Math.min(firstRetryMs * 2 ** retries.current++, maxRetryMs))
    return () => clearTimeout(timer)
  }, [state, isAvailable, reload])
  const replace = (value: T) => {
    cancel.current()
    setState({ value, error: undefined })
    reload()
  }
  return { ...state, reload, replace }
}

/** Polls `step` while the tab is visible, pausing `intervalMs` between runs. */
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

/** Debounces a value. */
export function useSettled<T>(value: T): T {
  const [settled, setSettled] = useState(value)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(() => value), 150)
    return () => clearTimeout(timer)
  }, [value])
  return settled
}

/** Returns a function that renders the component again, for state that is kept in a class. */
export function useRedraw(): () => void {
  const [, setRound] = useState(0)
  return () => setRound((last) => last + 1)
}

export function useMediaQuery(query: string): boolean {
  const redraw = useRedraw()
  const media = useMemo(() => matchMedia(query), [query])
  useEffect(() => {
    media.addEventListener('change', redraw)
    return () => media.removeEventListener('change', redraw)
  }, [media])
  return media.matches
}
