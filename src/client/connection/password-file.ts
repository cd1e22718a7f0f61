import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { readTextFile } from '../../base/disk/text-file.js'
import { configurationError, messageOf } from '../../base/errors/errors.js'

const maxFileBytes = 64 * 1024
const jsonWebToken = /^eyJ[\w-]+\.[\w-]+\.[\w-]+\s*$/

/** A pipe can be read only once, but a command may connect several times. */
const pipedPasswords = new Map<string, string>()

/**
 * Returns a function that reads the file's current password, or the password itself for a pipe.
 * @param setting Names the flag or variable in errors, which never quote the contents.
 * @throws MetastoreError `configuration-invalid` if the file is unusable now
 */
export function openPasswordFile(given: string, setting: string): string | (() => string) {
  // Node would put the whole token into its error.
  if (given === '' || jsonWebToken.test(given)) {
    const mistake = given === '' ? 'empty' : 'its contents'
    throw configurationError(`${setting}: must be the path of a file, not ${mistake}`)
  }
  // Symbolic links stay unresolved, because Kubernetes renews a token by replacing one.
  const path = resolve(given)
  const read = (): string => {
    try {
      const password = readTextFile(path, maxFileBytes).replace(/\r?\n$/, '')
      if (password === '') throw new Error('the file is empty')
      return password
    } catch (error) {
      throw configurationError(`${setting}: cannot use ${path}: ${messageOf(error)}`, error)
    }
  }
  const password = pipedPasswords.get(path) ?? read()
  if (!pipedPasswords.has(path) && !isPipe(path)) return read
  pipedPasswords.set(path, password)
  return password
}

/** Also true for a terminal. A file that is being replaced may be missing for a moment. */
function isPipe(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === false
}
