import type { Bytes } from '../base/bytes.js'
import { linkToKey } from '../base/route.js'
import { LeaseUsers } from '../leases/lease-users.js'
import { Clients } from './clients.js'
import { Prefixes, shownPrefix } from './prefixes.js'
import { Quotas } from './quotas.js'

/** Shows what fills the store and who loads the cluster, like `metastore top`. */
export function Top({ prefix = '' }: { readonly prefix: Bytes | undefined }) {
  return (
    <>
      <header class="title">
        <h1>Top</h1>
        {prefix !== '' && <Ancestors prefix={prefix} />}
      </header>
      <Prefixes prefix={prefix} />
      <Quotas prefix={prefix} />
      {prefix === '' && <LeaseUsers />}
      <Clients prefix={prefix} />
    </>
  )
}

function Ancestors({ prefix }: { readonly prefix: Bytes }) {
  // As on the server, a leading slash is not a separate folder.
  const levels = [...prefix.matchAll(/(?:^\/)?[^/]*\/|[^/]+/g)].map(({ 0: name, index }) => ({
    name,
    path: prefix.slice(0, index + name.length),
  }))
  return (
    <nav class="ancestors" aria-label="Prefix">
      <a href="#/top">All keys</a>
      {levels.map(({ name, path }) => (
        <a
          key={path}
          class="mono"
          href={linkToKey(path, 'top')}
          aria-current={path === prefix ? 'page' : undefined}
        >
          {shownPrefix(name)}
        </a>
      ))}
    </nav>
  )
}
