import { escapeControls } from '../../base/encoding/quoting.js'
import { formatLocalTime } from '../../base/time/point-in-time.js'
import type { RevisionInfo } from './revision-info.js'

const causes: Readonly<Record<string, string>> = {
  PROGRAM: 'embedding program',
  LEASE_EXPIRY: 'lease expired',
  LEASE_REVOKE: 'lease revoked',
  ROLLBACK: 'rollback',
  INTERNAL: 'server',
  IMPORT: 'import',
}

/** A revision's time, author, address and reason, as items of a wrapping row. */
export function Authorship({ info = {} }: { readonly info: RevisionInfo | undefined }) {
  const { time_ms, author, address, reason, kind } = info
  if (kind === undefined) return <span>time and author unknown</span>
  const cause = causes[kind]
  return (
    <>
      {time_ms === undefined ? <span>time unknown</span> : <Time timeMs={Number(time_ms)} />}
      {author !== undefined && <UserText kind="author" text={author} />}
      {author === undefined && cause === undefined && <span>anonymous</span>}
      {address !== undefined && <UserText kind="address" text={address} />}
      {cause !== undefined && <span class="tag">{cause}</span>}
      {reason !== undefined && <UserText kind="reason" text={reason} />}
    </>
  )
}

/** Local time, in a form that the filters accept. */
function Time({ timeMs }: { readonly timeMs: number }) {
  const exact = formatLocalTime(timeMs)
  return (
    <time dateTime={exact} title={exact}>
      {exact.slice(0, 19).replace('T', ' ')}
    </time>
  )
}

/** Isolated, so that right-to-left text cannot reorder its neighbours. */
function UserText({ kind, text }: { readonly kind: string; readonly text: string }) {
  return <bdi class={kind}>{escapeControls(text)}</bdi>
}
