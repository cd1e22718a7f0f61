import { isUtf8 } from 'node:buffer'
import { fstatSync } from 'node:fs'
import { parseJson } from '../../../base/encoding/parse-json.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import { namesSecret } from '../../../domain/keys/secrets/names.js'

interface Input {
  readonly fd?: number
  readonly isTTY?: boolean
}

/**
 * Rejects a secret that is one line of text with the newline of `echo`, a generator or the Enter
 * key. A file, binary data and a JSON document are meant as they are.
 * @throws MetastoreError `configuration-invalid`
 */
export function rejectSecretNewline(key: string, value: Buffer, input: Input): void {
  const line = isUtf8(value) ? /^(\P{Cc}*)\r?\n$/u.exec(value.toString())?.[1] : undefined
  if (line === undefined || !namesSecret(key, line) || isFile(input)) return
  if (/^["[{]/.test(line) && parseJson(line) !== undefined) return
  const remedy = input.isTTY
    ? 'press Ctrl-D twice instead of Enter'
    : "pipe it through `tr -d '\\r\\n'`"
  throw configurationError(
    `put: the value for ${quote(key)} ends with a newline, which would become part of the secret; ${remedy}, or add --keep-newline`,
  )
}

/** A shell may pass a here-string as a file that it has already deleted. */
function isFile({ fd }: Input): boolean {
  if (fd === undefined) return false
  const stats = fstatSync(fd)
  return stats.isFile() && stats.nlink > 0
}
