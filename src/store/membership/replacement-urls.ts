import { excerpt, quote, shellWord } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { toHexId } from '../../base/ids.js'
import type { MemberInfo } from './members.js'

/**
 * A replacement receives all data without logging in. Where peers are not authenticated, its only credential is that it is
 * reachable at a URL of the old member, which only root can change.
 * @throws MetastoreError `permission-denied`
 */
export function requireRecordedUrls(
  members: readonly MemberInfo[],
  { replaces, peerUrls }: { readonly replaces: string; readonly peerUrls: readonly string[] },
): void {
  const replaced = members.find(({ name, replaces: id }) => name === replaces && id === undefined)
  if (replaced === undefined) throw new MetastoreError('member-not-found', noSuchMember(replaces))
  if (peerUrls.every((url) => replaced.peerUrls.includes(url))) return
  const id = toHexId(replaced.id)
  throw new MetastoreError(
    'permission-denied',
    `authentication is enabled and peers have no certificates, so member ${id} can only be replaced at its recorded peer URL; to move it, first run as root: etcdctl member update ${id} --peer-urls=${shellWord(excerpt(peerUrls.join(',')))}`,
    { fields: { hasMoved: true } },
  )
}

function noSuchMember(name: string): string {
  return `no member is named ${quote(name)}`
}
