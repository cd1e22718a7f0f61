// Converts between `--read` and `--write` prefixes and etcd's permissions.

import { prefixRange, rangeOf, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { advise } from '../../../domain/remedies/advise.js'
import { spaceProblem } from '../../../domain/rules/outer-space.js'
import { type Permission, PermissionType } from '../../../wire/index.js'
import { dataField } from '../../output/key-output.js'
import { openPrefixError } from '../shared/prefix-guards.js'
import { topicAdvice, topicOf } from './topic-access.js'

interface AccessFlags {
  readonly read: readonly string[]
  readonly write: readonly string[]
}

export function ownRole(user: string): string {
  return `user:${user}`
}

/** Writing includes reading, which transactions, locks and elections need. */
export function permissionsOf({ read, write }: AccessFlags): Permission[] {
  return [...new Set([...read, ...write])].map((prefix) => ({
    permType: write.includes(prefix) ? PermissionType.READWRITE : PermissionType.READ,
    ...rangeOf(prefix),
  }))
}

/** Rejects a prefix that probably covers more than was meant, unless a flag allows it. */
export function checkPrefixes(
  flags: AccessFlags & { own: readonly string[]; force: boolean; all: boolean },
): void {
  for (const prefix of flags.force ? [] : [...flags.own, ...flags.read, ...flags.write]) {
    const space = spaceProblem('prefix', prefix)
    if (space) throw configurationError(`user add: ${space}; ${advise('keep-whitespace')}`)
  }
  for (const prefix of flags.own) {
    const problem = ownershipProblem(prefix)
    if (problem === undefined) continue
    throw configurationError(`user add: ${quote(prefix)} cannot be owned; ${problem}`)
  }
  for (const prefix of [...flags.read, ...flags.write]) {
    // These two are what an unset variable leaves of "$APP" and "$APP/".
    if (prefix === '' || prefix === '/') {
      if (flags.all) continue
      throw configurationError(
        `user add: the prefix ${quote(prefix)} can cover every key; add --all to confirm`,
      )
    }
    if (prefix.endsWith('/') || flags.force || topicOf(prefix) !== undefined) continue
    const advice = topicAdvice(prefix)
    if (advice !== undefined) {
      throw configurationError(`user add: the prefix ${quote(prefix)} covers no topic; ${advice}`)
    }
    const { message } = openPrefixError('user add', prefix)
    throw configurationError(`${message} (as an owner, only inside your prefix)`)
  }
}

/** No owned prefix lacks its slash, so there is nothing to look up. */
export function checkDisowned(prefixes: readonly string[]): void {
  const open = prefixes.find((prefix) => prefix !== '' && !prefix.endsWith('/'))
  if (open === undefined) return
  throw configurationError(
    `user remove: an owned prefix ends with "/", and ${quote(open)} does not; use ${quote(withSlash(open))}`,
  )
}

function withSlash(prefix: string): string {
  return prefix.replace(/\/?\**$/, '/')
}

function ownershipProblem(prefix: string): string | undefined {
  if (prefix === '' || prefix === '/') return 'it can cover every key, so use --admin'
  if (prefix.startsWith('__metastore/')) return 'it is reserved, so use --read or --write'
  return prefix.endsWith('/') ? undefined : `use ${quote(withSlash(prefix))}`
}

export function hasSameKeys(one: Permission, other: Permission): boolean {
  return one.key.equals(other.key) && one.rangeEnd.equals(other.rangeEnd)
}

const accessNames: Readonly<Record<number, string>> = {
  [PermissionType.READ]: 'read',
  [PermissionType.WRITE]: 'write-only',
  [PermissionType.READWRITE]: 'write',
}

/** Returns undefined for a single key or an arbitrary range, which etcdctl can grant. */
export function prefixOf({ key, rangeEnd }: Permission): Buffer | undefined {
  if (`${key}` === '\0' && `${rangeEnd}` === '\0') return Buffer.alloc(0)
  return prefixRange(toByteString(key)).rangeEnd.equals(rangeEnd) ? key : undefined
}

export function describePermission(permission: Permission): string {
  const { permType, key, rangeEnd } = permission
  const prefix = prefixOf(permission)
  const access = accessNames[permType]
  const start = quote(`${key}`)
  if (prefix !== undefined) return `${access} ${prefix.length > 0 ? start : 'all keys'}`
  if (rangeEnd.length === 0) return `${access} key ${start}`
  return `${access} from ${start}${`${rangeEnd}` === '\0' ? '' : ` to ${quote(`${rangeEnd}`)}`}`
}

/** Such as `own "a/", read "b/"`. Leaves out the permission that comes with an ownership. */
export function describeAccess(
  permissions: readonly Permission[],
  owned: readonly string[] = [],
): string {
  const implied = permissionsOf({ read: [], write: owned })
  const others = permissions.filter((each) => !implied.some((other) => hasSameKeys(each, other)))
  return [...owned.map((each) => `own ${quote(each)}`), ...others.map(describePermission)].join(
    ', ',
  )
}

export function permissionJson(permission: Permission): object {
  const { permType, key, rangeEnd } = permission
  const access = accessNames[permType]
  const prefix = prefixOf(permission)
  if (prefix !== undefined) return { access, ...dataField('prefix', prefix) }
  return {
    access,
    ...dataField('key', key),
    ...(rangeEnd.length > 0 && dataField('rangeEnd', rangeEnd)),
  }
}
