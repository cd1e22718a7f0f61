import { useState } from 'preact/hooks'

export interface PlotProps {
  readonly title: string
  /** Oldest first. Undefined marks a missing sample. */
  readonly values: readonly (number | undefined)[]
  readonly format: (value: number) => string
  /** Shown next to the title. */
  readonly note?: string | undefined
}

/** Points per plot. */
const places = 60
const height = 40

/** A metric with a two-minute sparkline. Hovering shows the value at that point. */
export function Plot({ title, values, format, note }: PlotProps) {
  const [pointedAt, setPointedAt] = useState<number>()
  const measured = values.filter((value) => value !== undefined)
  const most = Math.max(...measured, 0)
  const start = places - values.length
  const chosen = pointedAt === undefined ? undefined : values[pointedAt - start]
  const now = chosen ?? measured.at(-1)
  const point = (event: PointerEvent) => {
    const { left, width } = (event.currentTarget as Element).getBoundingClientRect()
    setPointedAt(Math.round(((event.clientX - left) / width) * (places - 1)))
  }
  const points = values.flatMap((value, index) =>
    value === undefined
      ? []
      : `${start + index},${(height - 2 - (most === 0 ? 0 : (value / most) * (height - 6))).toFixed(1)}`,
  )
  const first =
    start +
    Math.max(
      0,
      values.findIndex((value) => value !== undefined),
    )
  const end = points.at(-1)?.split(',')[0]
  return (
    <figure class="plot">
      <figcaption>
        <span>{title}</span>
        {note !== undefined && <span class="quiet">{note}</span>}
      </figcaption>
      <p class="now">{now === undefined ? '–' : format(now)}</p>
      <svg
        viewBox={`0 0 ${places - 1} ${height}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${title}: peak of ${format(most)} in the last two minutes`}
        onPointerMove={point}
        onPointerLeave={() => setPointedAt(undefined)}
      >
        {points.length > 1 && (
          <>
            <path class="area" d={`M${first},${height}L${points.join('L')}L${end},${height}Z`} />
            <path class="line" d={`M${points.join('L')}`} />
          </>
        )}
        {chosen !== undefined && <path class="pointer" d={`M${pointedAt},0V${height}`} />}
      </svg>
    </figure>
  )
}
