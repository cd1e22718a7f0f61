// Rejects a value that is overridden or misspelled, if data or its protection depends on it.

import { resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { GivenValues } from './old-names.js'
import { securitySettings } from './settings/security-settings.js'
import type { Setting } from './settings/setting.js'
import { isSettingName, type SettingName, settings } from './settings/settings.js'
import { readValue } from './syntax/values.js'

/** A value that was given, and that the member does not read. */
export interface UnusedValue {
  /** The flag that it was meant for. */
  readonly name: string
  readonly text: string
  readonly problem: string
}

const securityTuning: readonly string[] = [
  'auth-token-ttl',
  'bcrypt-cost',
  'self-signed-cert-validity',
]

const otherProtective: readonly string[] = [
  'data-dir',
  'wal-dir',
  'restore-if-empty',
  'migrate-from-etcd',
  'paths-relative-to-file',
  'client-transport-security',
  'peer-transport-security',
]

/** Whether the flag or file key concerns the data's location, backups, TLS or authentication. */
export function isProtective(name: string): boolean {
  if (Object.hasOwn(securitySettings, name)) return !securityTuning.includes(name)
  return name.startsWith('backup') || otherProtective.includes(name)
}

/** A value is harmless if it is empty, or means the same as the one in use. */
export function unusedProblems(unused: readonly UnusedValue[], used: GivenValues): string[] {
  const isInUse = ({ name, text }: UnusedValue) =>
    isSettingName(name) &&
    isDeepStrictEqual(
      meaningOf(name, text),
      meaningOf(name, used.get(name)?.text ?? settings[name].defaultText),
    )
  return unused.filter((each) => each.text !== '' && !isInUse(each)).map(({ problem }) => problem)
}

function meaningOf(name: SettingName, text: string): unknown {
  const { schema, placeholder }: Setting<unknown> = settings[name]
  const read = readValue(schema, text)
  if (!('value' in read)) return text
  return placeholder === '<path>' && read.value !== undefined ? resolve(text) : read.value
}
