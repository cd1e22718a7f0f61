import { type Bytes, shown } from './bytes.js'

export interface SearchTerm {
  readonly text: Bytes
  readonly matchesCase: boolean
}

export interface Match {
  readonly start: number
  readonly end: number
}

/** Longer terms are matched by their start, because a regular expression has a size limit. */
const maxTermCharacters = 200

/** Finds the first occurrence of `term` in displayed text. */
export function findMatch(text: string, term: SearchTerm | undefined): Match | undefined {
  if (term === undefined || term.text === '') return undefined
  const literal = shown(term.text)
    .slice(0, maxTermCharacters)
    .replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
  const found = new RegExp(literal, term.matchesCase ? '' : 'i').exec(text)
  return found === null ? undefined : { start: found.index, end: found.index + found[0].length }
}

export interface MarkedProps {
  readonly text: string
  /** It may reach beyond either end of `text`. */
  readonly match: Match | undefined
}

/** Text with its match highlighted. */
export function Marked({ text, match }: MarkedProps) {
  if (match === undefined || match.end <= 0 || match.start >= text.length) return <>{text}</>
  const start = Math.max(0, match.start)
  return (
    <>
      {text.slice(0, start)}
      <mark>{text.slice(start, match.end)}</mark>
      {text.slice(match.end)}
    </>
  )
}
