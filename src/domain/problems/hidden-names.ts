// Every user may read the status, so the member that serves it removes the names that the caller may not list.

import type { ByteString } from '../../base/encoding/byte-string.js'
import { namesShownBy, type ReportedProblem } from './kinds.js'

/** Who reads the status. */
export interface Reader {
  readonly user: string | undefined
  readonly mayListTopics: boolean
  readonly mayListUsers: boolean
  /** Whether the reader may read every key under the prefix. */
  readonly mayReadPrefix: (prefix: ByteString) => boolean
}

/** Problems that differed only in a hidden name become one. */
export function withoutHiddenNames(
  problems: readonly ReportedProblem[],
  reader: Reader,
): ReportedProblem[] {
  const shown = new Set<string>()
  return problems.flatMap((each) => {
    if (mayRead(reader, each)) return each
    // The title names nobody, so it serves for a problem that was sent without fields.
    const detail = each.fields?.maskedDetail || each.title
    if (shown.has(detail)) return []
    shown.add(detail)
    const fields = each.fields && { ...each.fields, user: '', prefixBase64: '' }
    return { ...each, detail, fields }
  })
}

function mayRead(reader: Reader, { id, fields }: ReportedProblem): boolean {
  switch (namesShownBy(id)) {
    case 'topics':
      return reader.mayListTopics
    case 'users':
      return reader.mayListUsers || (Boolean(fields?.user) && fields?.user === reader.user)
    case 'prefixes':
      return reader.mayReadPrefix(atob(fields?.prefixBase64 ?? ''))
    case undefined:
      // A later release can add a kind with names.
      return !fields?.maskedDetail || reader.mayListUsers
  }
}
