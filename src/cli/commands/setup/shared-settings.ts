// Gives a new member's configuration file the settings of the cluster's other folders. With the
// defaults instead, a shorter retention would delete backups or history.

import { isDeepStrictEqual } from 'node:util'
import { parseDocument } from 'yaml'
import { isFileKey, readConfigFile, readConfigText } from '../../../member/configuration/index.js'
import {
  isSettingName,
  settings as known,
} from '../../../member/configuration/settings/settings.js'

/** Values by their dotted path, such as `client-transport-security.crl-file`. */
type Settings = ReadonlyMap<string, unknown>

/** Describe one member, its folder or a single start. */
const ownSetting =
  /^(name|data-dir|initial-.*|(listen|advertise)-.*-urls|paths-relative-to-file|flags-override-file|replace|force-new-cluster|migrate-from-etcd|(.*\.|peer-)?(cert|key|trusted-ca)-file)$/

/**
 * Returns `text` with the settings that the files at `paths` have in common, and their names.
 * Unknown keys are left out, and `warnings` names them.
 * @throws if the files differ, or one cannot be read
 */
export function withSharedSettings(
  text: string,
  paths: readonly string[],
): { text: string; copied: string[]; warnings: string[] } {
  // Comes first, because it reports a syntax error without quoting the file.
  const warnings = paths.flatMap(
    (path) => readConfigFile({ text: path, origin: 'the file' }, readConfigText).unknown,
  )
  const own = settingsIn(text)
  const [first, ...others] = paths.map((path) => ({
    path,
    settings: settingsIn(readConfigText(path)),
  }))
  if (first === undefined) return { text, copied: [], warnings }
  const differences = (settings: Settings) =>
    [...new Set([...settings.keys(), ...first.settings.keys()])].filter(
      (name) =>
        !ownSetting.test(name) &&
        !(name === 'backup-key-file' && own.has(name)) &&
        !isDeepStrictEqual(valueIn(settings, name), valueIn(first.settings, name)),
    )
  for (const { path, settings } of others) {
    const names = differences(settings)
    if (names.length === 0) continue
    throw new Error(
      `${first.path} and ${path} differ in ${names.join(', ')}; make them agree, or pass --like with the folder whose settings the member needs`,
    )
  }
  const copied = differences(own)
  if (copied.length === 0) return { text, copied, warnings }
  const document = parse(text)
  for (const name of copied) {
    if (first.settings.has(name)) document.setIn(name.split('.'), first.settings.get(name))
    else document.deleteIn(name.split('.'))
  }
  return { text: document.toString({ lineWidth: 0 }), copied, warnings }
}

function valueIn(given: Settings, name: string): unknown {
  return given.get(name) ?? (isSettingName(name) ? known[name].defaultText : undefined)
}

/** Every value stays text, and the last of a repeated key applies, as for a member. */
function parse(text: string) {
  return parseDocument(text, { schema: 'failsafe', uniqueKeys: false, merge: true })
}

function settingsIn(text: string): Settings {
  const flatten = (section: object, prefix: string): [string, unknown][] =>
    Object.entries(section).flatMap(([key, value]): [string, unknown][] => {
      const name = prefix + key.toLowerCase()
      const isSection = typeof value === 'object' && value !== null && !Array.isArray(value)
      return isSection ? flatten(value, `${name}.`) : [[name, value]]
    })
  return new Map(
    flatten(parse(text).toJS() ?? {}, '').filter(([name]) => isFileKey(name.split('.'))),
  )
}
