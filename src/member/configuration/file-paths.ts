import { resolve } from 'node:path'
import { isS3Url, isUnsupportedUrl } from '../../archive/target/index.js'
import { noBackupKey } from './backup-key.js'
import type { GivenValues } from './old-names.js'
import { isSettingName, settings } from './settings/settings.js'

const logStreams: readonly string[] = ['', 'default', 'stderr', 'stdout', 'systemd/journal']

/** Resolves the relative paths in a configuration file's values against `directory`. */
export function resolvePaths(values: GivenValues, directory: string): GivenValues {
  return new Map(
    [...values].map(([name, value]) => [
      name,
      { ...value, text: resolveIn(name, value.text, (path) => resolve(directory, path)) },
    ]),
  )
}

function resolveIn(name: string, text: string, resolvePath: (path: string) => string): string {
  if (name === 'log-outputs') {
    const outputs = text.split(',').map((each) => each.trim())
    return outputs.map((each) => (logStreams.includes(each) ? each : resolvePath(each))).join()
  }
  if (name === 'auth-token') return text.replace(/(?<=\b(?:pub|priv)-key=)[^,]+/g, resolvePath)
  if (name === 'login-issuer')
    return text.replace(/(?<=(?:^|,)\s*(?:jwks|ca)-file=)[^,]+/g, resolvePath)
  if (name === 'backup-key-file' && text === noBackupKey) return text
  // Left as it is, so that it is rejected.
  if (name === 'backup-directory' && startsAtHome(text)) return text
  const isPath = isSettingName(name) && settings[name].placeholder === '<path>'
  return isPath && !isS3Url(text) && !isUnsupportedUrl(text) ? resolvePath(text) : text
}

/** Whether the path relies on a shell to expand `~`. */
export function startsAtHome(path: string): boolean {
  return /^~(?:\/|$)/.test(path)
}
