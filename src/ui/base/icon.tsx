/** Stroke-only paths on a 20 × 20 grid. */
const paths = {
  overview: 'M3 11.5h3.2l2-6 3.4 9.5 2.2-5.5H17',
  keys: 'M3 5.5h5M3 10h14M3 14.5h9M11 5.5h6',
  changes: 'M10 5.5V10l3 2M3.6 8a6.8 6.8 0 1 1-.2 3.6M3.2 4.4V8h3.6',
  leases: 'M6 3h8M6 17h8M6.8 3c0 4 6.4 5 6.4 7s-6.4 3-6.4 7M13.2 3c0 4-6.4 5-6.4 7s6.4 3 6.4 7',
  topics: 'M4 4h12v3.5H4zM4 8.3h12v3.5H4zM4 12.6h12V16H4z',
  top: 'M3.5 3.5v13M6.5 6h10M6.5 10h6.5M6.5 14h3',
  locks: 'M5 9h10v7.5H5zM7 9V6.5a3 3 0 0 1 6 0V9',
  unlocked: 'M5 9h10v7.5H5zM7 9V6a3 3 0 0 1 5.8-1',
  users: 'M10 9.5a3 3 0 1 0 0-6 3 3 0 0 0 0 6zM4 16.5c.6-3 3-4.5 6-4.5s5.4 1.5 6 4.5',
  folder: 'M3 5.5h5l1.6 2H17v8H3z',
  key: 'M6 3.5h5.5L15 7v9.5H6zM11.5 3.5V7H15',
  right: 'M8 5.5l4.5 4.5L8 14.5',
  left: 'M12 5.5L7.5 10l4.5 4.5',
  plus: 'M10 4.5v11M4.5 10h11',
  search: 'M9 14a5 5 0 1 0 0-10 5 5 0 0 0 0 10zM12.7 12.7L16.5 16.5',
  close: 'M5.5 5.5l9 9M14.5 5.5l-9 9',
} as const

export type IconName = keyof typeof paths

export function Icon({ name }: { readonly name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={paths[name]} />
    </svg>
  )
}
