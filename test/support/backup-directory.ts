import { mkdirSync } from 'node:fs'
import { isS3Url } from '../../src/archive/target/index.js'

/** Creates the `--backup-directory` in `flags`, if any, as an operator does before a first start. */
export function createBackupDirectory(flags: readonly string[] = []): void {
  const words = flags.flatMap((flag) => flag.split(/(?<=^--backup-directory)=/))
  const at = words.lastIndexOf('--backup-directory')
  const directory = at < 0 ? '' : words[at + 1]
  if (directory && !isS3Url(directory)) mkdirSync(directory, { recursive: true })
}
