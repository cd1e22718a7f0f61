// Which keys a prefix selects in the commands, methods and dialogs that treat it as settings.

import { type ByteString, decodeUtf8 } from '../../base/encoding/byte-string.js'
import { spaceProblem } from '../../domain/rules/outer-space.js'

/** `web` means `web/`, so that it does not take in `website/`. Other separators are kept. */
export function folderOf(prefix: string): string {
  return /[\p{L}\p{M}\p{N}]$/u.test(prefix) ? `${prefix}/` : prefix
}

/** {@link folderOf} for a prefix that is already encoded. */
export function folderOfBytes(prefix: ByteString): ByteString {
  const text = decodeUtf8(prefix) ?? prefix
  return folderOf(text) === text ? prefix : `${prefix}/`
}

/** Whether the keys are only read, or may be deleted or rolled back. */
export type PrefixUse = 'read' | 'delete'

/**
 * Returns a problem if the prefix looks like `$UNSET`, or for a deletion like `$UNSET/`. The caller
 * rejects it unless the user has asked for all keys.
 */
export function widePrefixProblem(prefix: string, use: PrefixUse): string | undefined {
  if (prefix === '') return 'an empty prefix selects every key'
  return prefix === '/' && use === 'delete' ? 'the prefix "/" can select every key' : undefined
}

/** Returns a problem if keys are to be written under a prefix that looks like `shop/$UNSET/`. */
export function emptyLevelProblem(prefix: string): string | undefined {
  return /(?<!:)\/\//.test(prefix) ? 'the prefix has an empty level, "//"' : undefined
}

/** {@link spaceProblem} for a prefix that is already encoded. */
export function spaceProblemOfBytes(prefix: ByteString): string | undefined {
  return spaceProblem('prefix', decodeUtf8(prefix) ?? '')
}

/** One key, or all keys that start with `name`. */
interface Probe {
  readonly name: ByteString
  readonly isKey: boolean
}

/**
 * Whether a name such as `app/port` selects one key, because that key exists and the folder does
 * not. The first of the revisions that has either decides. What the user may not read counts as
 * absent: access to `shop/` does not include the key `shop`, nor the other way round.
 */
export async function namesOneKey<Revision>(
  name: ByteString,
  revisions: readonly Revision[],
  hasKeys: (probe: Probe, revision: Revision) => Promise<boolean>,
): Promise<boolean> {
  const folder = folderOfBytes(name)
  if (folder === name) return false
  for (const revision of revisions) {
    if (await hasKeys({ name: folder, isKey: false }, revision).catch(absentIfDenied)) return false
    if (await hasKeys({ name, isKey: true }, revision).catch(absentIfDenied)) return true
  }
  return false
}

/** The client's error code, and the gRPC status that the web UI's errors have as theirs. */
const deniedCodes: readonly unknown[] = ['permission-denied', 7]

function absentIfDenied(error: { readonly code?: unknown }): false {
  if (deniedCodes.includes(error.code)) return false
  throw error
}
