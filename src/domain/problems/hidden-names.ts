// Every user may read the status, so the member that serves it removes the names that the caller
// may not list. It works on the text, because that is all that peers of earlier releases send.

import { countNamedPartitions } from '../keys/topic-names.js'
import { describeCertificateOf } from './client-certificates.js'

/** Who reads the status. */
export interface Reader {
  readonly user: string | undefined
  readonly mayListTopics: boolean
  readonly mayListUsers: boolean
}

interface Described {
  readonly id: string
  readonly detail: string
}

/** Problems that differed only in a hidden name become one. */
export function withoutHiddenNames<T extends Described>(
  problems: readonly T[],
  reader: Reader,
): T[] {
  const shown = new Set<string>()
  return problems.flatMap((each) => {
    const detail = detailFor(each, reader)
    if (detail === each.detail) return each
    if (shown.has(detail)) return []
    shown.add(detail)
    return { ...each, detail }
  })
}

function detailFor({ id, detail }: Described, reader: Reader): string {
  if (id === 'partitions-waiting' && !reader.mayListTopics) return withoutTopics(detail)
  if (id === 'client-certificate-expiring' && !reader.mayListUsers)
    return withoutOtherUser(detail, reader.user)
  return detail
}

function withoutTopics(detail: string): string {
  const [, names, state = ''] = /^(.*?): (.*)$/s.exec(detail) ?? []
  if (names === undefined) return 'some partitions are waiting'
  const count = countNamedPartitions(names)
  // The error of a failed copy, in parentheses, can name a topic too.
  return `${count} ${count === 1 ? 'partition' : 'partitions'}: ${state.replace(/ \(.*\)/s, '')}`
}

function withoutOtherUser(detail: string, user: string | undefined): string {
  if (user !== undefined && detail.startsWith(describeCertificateOf(user))) return detail
  return `the certificate of a client ${/" ([^"]*)$/.exec(detail)?.[1] ?? 'is due for renewal'}`
}
