import { useMemo } from 'preact/hooks'
import { countClientKeys } from '../../domain/keys/client-keys.js'
import { type Bytes, excerpt } from '../base/bytes.js'
import { formatCounted } from '../base/format.js'
import { More } from '../lists/more.js'

const maxListedKeys = 100

/** The clients' keys that a rollback or an undo leaves alone. */
export function SkippedKeys({ skipped }: { readonly skipped: readonly Bytes[] }) {
  const first = useMemo(() => skipped.slice(0, maxListedKeys), [skipped])
  if (skipped.length === 0) return null
  return (
    <details class="skipped" open={skipped.length <= 3}>
      <summary>{`${countClientKeys(skipped, formatCounted)} will be skipped`}</summary>
      <More
        label="Skipped keys"
        first={first}
        count={skipped.length}
        loadAll={async () => skipped}
        render={nameOf}
      >
        <ul>
          {first.map((key) => (
            <li key={key}>{nameOf(key)}</li>
          ))}
        </ul>
      </More>
    </details>
  )
}

function nameOf(key: Bytes) {
  return <span class="mono">{excerpt(key, 200)}</span>
}
