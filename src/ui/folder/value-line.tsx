import { formatBytes } from '../base/format.js'
import { findMatch, Marked, type SearchTerm } from '../base/match.js'
import type { LoadedValue } from './visible-values.js'

export interface ValueLineProps {
  readonly value: LoadedValue | undefined
  readonly isRevealed?: boolean
  readonly term?: SearchTerm
}

/** A shortened value, or nothing until it is loaded. */
export function ValueLine({ value, isRevealed = false, term }: ValueLineProps) {
  if (value === undefined) return null
  if (value.preview === undefined) return <span class="tag">deleted</span>
  const { text, masked, fullBytes } = value.preview
  const line = isRevealed ? text : (masked ?? text)
  if (line === '') return <span class="tag">empty</span>
  return (
    <>
      <bdi class="mono clipped">
        <Marked text={line} match={findMatch(line, term)} />
      </bdi>
      {fullBytes !== undefined && <span class="tag">{formatBytes(fullBytes)}</span>}
    </>
  )
}
