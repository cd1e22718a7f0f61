import { useEffect, useState } from 'preact/hooks'
import type { Bytes } from '../base/bytes.js'
import { useSurroundings } from '../base/hooks.js'
import type { KeyDiff } from '../diff/diff-view.js'
import { findViolation } from '../import-export/json-store.js'

type Changes = readonly Pick<KeyDiff, 'key' | 'after'>[]

/** Returns why a schema would reject the previewed changes, once the server has said so. */
export function useViolation(
  changes: Changes | undefined,
  isLeased?: (key: Bytes) => boolean,
): string | undefined {
  const { server } = useSurroundings()
  const [found, setFound] = useState<{ readonly of: Changes; readonly text: string }>()
  useEffect(() => {
    const settings = changes?.filter(({ key }) => !isLeased?.(key)) ?? []
    if (changes === undefined || settings.length === 0) return undefined
    const outdated = new AbortController()
    findViolation(server, settings, outdated.signal).then((text) => {
      if (text !== undefined && !outdated.signal.aborted) setFound({ of: changes, text })
    })
    return () => outdated.abort()
  }, [changes])
  return found?.of === changes ? found?.text : undefined
}
