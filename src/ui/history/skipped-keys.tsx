import { countClientKeys } from '../../domain/keys/client-keys.js'
import { type Bytes, excerpt } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'

const maxListedKeys = 100

/** The clients' keys that a rollback or an undo leaves alone. */
export function SkippedKeys({ skipped }: { readonly skipped: readonly Bytes[] }) {
  if (skipped.length === 0) return null
  return (
    <details class="skipped" open={skipped.length <= 3}>
      <summary>{`${countClientKeys(skipped, formatCounted)} will be skipped`}</summary>
      <ul class="mono">
        {skipped.slice(0, maxListedKeys).map((key) => (
          <li key={key}>{excerpt(key, 200)}</li>
        ))}
      </ul>
      {skipped.length > maxListedKeys && (
        <p class="quiet">{`and ${formatCount(skipped.length - maxListedKeys)} more`}</p>
      )}
    </details>
  )
}
