import { type Bytes, shown } from './bytes.js'
import { findMatch, Marked, type SearchTerm } from './match.js'

/** A name up to this length fits the narrowest list. */
const maxWholeCharacters = 28
/** The characters that stay visible of the start, and of each other part. */
const keptOfStart = 3
const keptOfPart = 14
/** How far a part may begin before the character that matters, to show its whole word. */
const maxLeadCharacters = 8
const maxPartCharacters = 300
const maxTitleCharacters = 1000

export interface KeyNameProps {
  readonly name: Bytes
  /** The names in the rows above and below. Without them, the end of the name is kept. */
  readonly neighbors?: readonly (Bytes | undefined)[] | undefined
  /** Its first occurrence is highlighted, and kept too. */
  readonly term?: SearchTerm | undefined
}

/**
 * A key's name on one line, quoted if it is only spaces. If it does not fit, it keeps the part that
 * differs from its neighbors.
 */
export function KeyName({ name, neighbors = [], term }: KeyNameProps) {
  const text = shown(name).replace(/^\s+$/, '"$&"')
  const match = findMatch(text, term)
  const distinct = distinctStart(text, neighbors)
  const cuts = text.length > maxWholeCharacters ? [0, distinct, match?.start ?? 0] : [0]
  const starts = [...new Set(cuts)].sort((one, other) => one - other)
  const title = shortened(text, maxTitleCharacters)
  return (
    // biome-ignore lint/a11y/useAriaPropsSupportedByRole: the name of the row or link would otherwise have spaces between the parts
    <span class="key-name" title={title} aria-label={title}>
      {starts.map((start, index) => {
        const part = shortened(text.slice(start, starts[index + 1]), maxPartCharacters)
        const isKept = start === distinct || start === match?.start
        const kept = Math.min(part.length, isKept ? keptOfPart : keptOfStart)
        return (
          <span
            key={start}
            class={start === distinct ? 'distinct' : undefined}
            style={{ minWidth: `${kept}ch` }}
          >
            <Marked
              text={part}
              match={match && { start: match.start - start, end: match.end - start }}
            />
          </span>
        )
      })}
    </span>
  )
}

/** The part of a key below `folder`. A key that is named like the folder keeps its whole name. */
export function nameWithin(folder: Bytes, key: Bytes): Bytes {
  return key.slice(folder.length) || key
}

/** Returns the start of the word in which `text` differs from its most similar neighbor. */
function distinctStart(text: string, neighbors: readonly (Bytes | undefined)[]): number {
  const shared = neighbors
    .filter((other) => other !== undefined)
    .map((other) => sharedLength(text, shown(other)))
  const at = shared.length > 0 ? Math.max(...shared) : Math.max(0, text.length - keptOfPart)
  const lead = text.slice(Math.max(0, at - maxLeadCharacters), at)
  const start = at - (/[^/:._ -]*$/.exec(lead)?.[0].length ?? 0)
  const splitsPair = (text.charCodeAt(start) & 0xfc00) === 0xdc00
  return splitsPair ? start - 1 : start
}

/** At most all but the last character of `text`. */
function sharedLength(text: string, other: string): number {
  let length = 0
  while (length < text.length - 1 && text[length] === other[length]) length++
  return length
}

function shortened(text: string, maxCharacters: number): string {
  return text.length > maxCharacters ? `${text.slice(0, maxCharacters)}…` : text
}
