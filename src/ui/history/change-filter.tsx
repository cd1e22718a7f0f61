import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import { type Bound, parseBound, periodFault } from '../../base/time/period.js'
import type { PointInTime } from '../../base/time/point-in-time.js'
import { useLoaded, useSettled, useSurroundings } from '../base/hooks.js'
import { useQueryParameter } from '../base/route.js'
import { TextField } from './text-field.js'

interface Fields {
  readonly since: string
  readonly until: string
  readonly author: string
}

export interface ChangeFilter {
  readonly fields: Fields
  readonly setters: Readonly<Record<keyof Fields, (value: string) => void>>
  /** The valid fields, as part of a history request. */
  readonly request: Readonly<Record<string, string | number>>
  readonly isActive: boolean
  readonly problems: readonly string[]
}

/** A duration such as `15m` counts back from the last edit, so the list does not slide. */
export function useChangeFilter(): ChangeFilter {
  const [since, setSince] = useQueryParameter('since')
  const [until, setUntil] = useQueryParameter('until')
  const [author, setAuthor] = useQueryParameter('author')
  const fields = useMemo(() => ({ since, until, author }), [since, until, author])
  const settled = useSettled(fields)
  const parsed = useMemo(() => parseFields(settled, Date.now()), [settled])
  return { ...parsed, fields, setters: { since: setSince, until: setUntil, author: setAuthor } }
}

function parseFields(fields: Fields, nowMs: number) {
  const request: Record<string, string | number> = {}
  const problems: string[] = []
  if (fields.author !== '') request.author = fields.author
  const period: Record<Bound, PointInTime | undefined> = { since: undefined, until: undefined }
  for (const bound of ['since', 'until'] as const) {
    if (fields[bound].trim() === '') continue
    try {
      const point = parseBound(bound, fields[bound], nowMs)
      period[bound] = point
      if ('revision' in point) request[`${bound}_revision`] = point.revision
      else request[`${bound}_time_ms`] = point.timeMs
    } catch (error) {
      problems.push(`"${bound}" is ignored: ${(error as Error).message}.`)
    }
  }
  if (periodFault(period)) problems.push('The period is empty: "until" must be after "since".')
  return { request, problems, isActive: Object.keys(request).length > 0 }
}

/** Explains why the history cannot answer for the chosen period. */
function useGaps({ request }: ChangeFilter): string[] {
  const { server, revision } = useSurroundings()
  const { since_time_ms: time_ms } = request
  const { value: failure } = useLoaded(async () => {
    if (time_ms === undefined) return undefined
    return server.call('metastore/history/resolve', { time_ms }).then(
      () => undefined,
      ({ message }: Error) => ({ time_ms, text: `The list may be incomplete: ${message}.` }),
    )
  }, [server, time_ms])
  const gaps = ['since', 'until']
    .filter((bound) => revision !== '0' && Number(request[`${bound}_revision`]) > Number(revision))
    .map((bound) => `"${bound}" is a future revision.`)
  return failure !== undefined && failure.time_ms === time_ms ? [...gaps, failure.text] : gaps
}

export interface FilterFieldsProps {
  readonly filter: ChangeFilter
  /** Further fields, which come first. */
  readonly children?: ComponentChildren
}

export function FilterFields({ filter, children }: FilterFieldsProps) {
  const { fields, setters, problems } = filter
  const gaps = useGaps(filter)
  const field = (name: keyof Fields, label: string, placeholder: string) => (
    <TextField
      label={label}
      placeholder={placeholder}
      value={fields[name]}
      onChange={setters[name]}
    />
  )
  return (
    <fieldset class="filters" aria-label="Filters">
      {children}
      {field('since', 'Since', '15m, 2d or a date')}
      {field('until', 'Until', 'now')}
      {field('author', 'Author', 'anyone')}
      <p class="failure" aria-live="polite">
        {[...problems, ...gaps].join(' ')}
      </p>
    </fieldset>
  )
}

/** The server scans a limited number of revisions per request, so older ones may still match. */
export function describeNoMatch(nextBefore: string | undefined): string {
  return nextBefore === undefined ? 'No changes match.' : 'No recent changes match.'
}
