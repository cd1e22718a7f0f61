import { useId, useMemo, useState } from 'preact/hooks'
import { type Bytes, excerpt, shown, shownLines, shownValue, textOf } from '../base/bytes.js'
import { formatBytes } from '../base/format.js'
import { KeyName } from '../base/key-name.js'
import { listMoves, VirtualRows } from '../base/virtual-rows.js'
import { type DiffValues, rowValues } from './row-values.js'
import { SecretsBar, useSecrets } from './secrets.js'
import { TextDiff } from './text-diff.js'

export interface KeyDiff extends DiffValues {
  readonly key: Bytes
  /** Undefined if the key is added. */
  readonly before: Bytes | undefined
  /** Undefined if the key is deleted. */
  readonly after: Bytes | undefined
  /** The write would overwrite a later change. */
  readonly isConflict?: boolean
}

/** What to call the two values of a diff. */
type Sides = Readonly<Record<'before' | 'after', string>>

export interface DiffViewProps {
  readonly label: string
  /** Set for a comparison, whose rows are not changes. */
  readonly sides?: Sides
  readonly count: number
  /** Called only for visible rows and their neighbors, so a large diff need not be converted up front. */
  readonly diffAt: (index: number) => KeyDiff | undefined
}

const binaryBytes = 1024
const sidesOfChange: Sides = { before: 'Current', after: 'New' }

/** A virtualized list of key changes, with the selected key's value diff below it. */
export function DiffView({ label, sides, count, diffAt }: DiffViewProps) {
  const id = useId()
  const [chosen, setActive] = useState(-1)
  const active = Math.min(chosen, count - 1)
  const selected = active < 0 ? undefined : diffAt(active)
  const keyAt = (index: number) => (index >= 0 && index < count ? diffAt(index)?.key : undefined)
  return (
    <div class="diff">
      {sides !== undefined && (
        <p class="row-values sides">
          <span class="old">{sides.before}</span>
          {' → '}
          <span class="new">{sides.after}</span>
        </p>
      )}
      <VirtualRows
        role="listbox"
        idPrefix={id}
        label={label}
        count={count}
        active={active}
        moves={listMoves(active, count, setActive)}
        onFocus={(top) => active < 0 && setActive(top)}
        render={(index) => {
          const diff = diffAt(index)
          if (diff === undefined) return null
          const [kind, tag] = sides === undefined ? kindOf(diff) : comparedKindOf(diff)
          return (
            // biome-ignore lint/a11y/useKeyWithClickEvents: the list has the focus and handles the keys
            <div
              id={`${id}-${index}`}
              class={index === active ? 'row active' : 'row'}
              role="option"
              aria-posinset={index + 1}
              aria-setsize={count}
              aria-selected={index === active}
              tabIndex={-1}
              onClick={() => setActive(index)}
            >
              <span class={tag}>{kind}</span>
              <span class="name">
                <KeyName name={diff.key} neighbors={[index - 1, index + 1].map(keyAt)} />
              </span>
              <RowValues diff={diff} />
            </div>
          )
        }}
      />
      {selected !== undefined && (
        <ValueDiff key={selected.key} diff={selected} sides={sides ?? sidesOfChange} />
      )}
    </div>
  )
}

function RowValues({ diff }: { readonly diff: KeyDiff }) {
  // The tag of a conflict does not say whether the key is added or deleted.
  const missing = diff.isConflict ? '(deleted)' : undefined
  const values = useMemo(
    () => rowValues(diff.key, diff),
    [diff.key, diff.before, diff.after, diff.counterpart],
  )
  const { before = missing, after = missing } = values
  return (
    <span class="row-values">
      {before !== undefined && <span class="old">{before}</span>}
      {before !== undefined && after !== undefined && ' → '}
      {after !== undefined && <span class="new">{after}</span>}
    </span>
  )
}

function kindOf({ before, after, isConflict }: KeyDiff): readonly [kind: string, tag: string] {
  if (isConflict) return ['conflict', 'tag bad']
  if (before === undefined) return ['add', 'tag strong']
  return after === undefined ? ['delete', 'tag bad'] : ['change', 'tag']
}

function comparedKindOf({ before, after }: KeyDiff): readonly [kind: string, tag: string] {
  return before === undefined || after === undefined ? ['only', 'tag strong'] : ['differs', 'tag']
}

function ValueDiff({ diff, sides }: { readonly diff: KeyDiff; readonly sides: Sides }) {
  const { key } = diff
  const secrets = useSecrets(key, diff)
  const { before, after } = secrets
  const original = textOf(before ?? '')
  const text = textOf(after ?? '')
  const binary = (kind: string, value: Bytes | undefined) =>
    value !== undefined && (
      <pre class={`editor ${kind}`}>
        {`${kind === 'added' ? sides.after : sides.before} (${formatBytes(value.length)}): ${excerpt(value, binaryBytes, shownValue)}`}
      </pre>
    )
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrolling region needs keyboard focus
    <section class="value-diff" aria-label="Selected change" tabIndex={0}>
      <p class="mono">{shown(key)}</p>
      <SecretsBar secrets={secrets} />
      {original === undefined || text === undefined ? (
        <>
          {binary('removed', before)}
          {binary('added', after)}
        </>
      ) : (
        <TextDiff
          label={`Diff of ${shown(key)}`}
          before={original}
          after={text}
          format={shownLines}
        />
      )}
    </section>
  )
}
