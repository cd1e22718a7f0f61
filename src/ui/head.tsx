import type { ComponentChildren } from 'preact'
import { Icon, type IconName } from './base/icon.js'

export const pages: readonly {
  readonly name: string
  readonly title: string
  readonly icon: IconName
}[] = [
  { name: '', title: 'Overview', icon: 'overview' },
  { name: 'keys', title: 'Keys', icon: 'keys' },
  { name: 'changes', title: 'Changes', icon: 'changes' },
  { name: 'leases', title: 'Leases', icon: 'leases' },
  { name: 'topics', title: 'Topics', icon: 'topics' },
  { name: 'top', title: 'Top', icon: 'top' },
  { name: 'users', title: 'Users', icon: 'users' },
]

export interface HeadProps {
  /** The name of the current view, if known. */
  readonly current?: string | undefined
  readonly children?: ComponentChildren
}

/** The header, prerendered into the HTML at build time, so it must have no state or effects. */
export function Head({ current, children }: HeadProps) {
  return (
    <header class="head">
      <a class="mark" href="#/">
        <svg viewBox="0 0 32 32" aria-hidden="true">
          <path d="M8 23V10l8 8 8-8v13" />
        </svg>
        metastore
      </a>
      <nav aria-label="Pages">
        {pages.map(({ name, title, icon }) => (
          <a key={name} href={`#/${name}`} aria-current={name === current ? 'page' : undefined}>
            <Icon name={icon} />
            {title}
          </a>
        ))}
      </nav>
      {children}
    </header>
  )
}
