import { useEffect, useState } from 'preact/hooks'
import { useSettled, useSurroundings } from '../base/hooks.js'
import type { Server } from '../base/server.js'

interface Result<Preview> {
  readonly preview?: Preview | undefined
  readonly error?: Error
}

export interface Previewed<Preview> extends Result<Preview> {
  /** What the user asked for. */
  readonly request: unknown
  readonly reload: () => void
}

/** Returns no preview while loading, so that an outdated one can never be applied. */
export function usePreview<Request, Preview>(
  request: Request,
  load: (server: Server, request: Request, signal: AbortSignal) => Promise<Preview | undefined>,
): Previewed<Preview> {
  const { server } = useSurroundings()
  const [loaded, setLoaded] = useState<Result<Preview> & { readonly request: Request }>()
  const [round, setRound] = useState(0)
  const settled = useSettled(request)
  useEffect(() => {
    const outdated = new AbortController()
    const show = (result: Result<Preview>) =>
      outdated.signal.aborted || setLoaded({ ...result, request: settled })
    load(server, settled, outdated.signal).then(
      (preview) => show({ preview }),
      (error: Error) => show({ error }),
    )
    return () => outdated.abort()
  }, [settled, round])
  const reload = () => {
    setLoaded(undefined)
    setRound((last) => last + 1)
  }
  return loaded?.request === request ? { ...loaded, reload } : { request, reload }
}
