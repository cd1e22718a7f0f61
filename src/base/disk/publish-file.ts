import { randomBytes } from 'node:crypto'
import { realpath, rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { platformFiles } from './platform-files.js'

export interface PublishOptions {
  /** By default, an existing file keeps its mode and, if permitted, its owner. A new one gets 0600. */
  readonly mode?: number | undefined
  /** Receives the path of the complete new file. If it throws, the old file stays. */
  readonly check?: ((stagedPath: string) => Promise<void>) | undefined
}

/**
 * Atomically creates or replaces a user's file, or the target of a symbolic link. Unlike
 * `replaceFile`, it is safe while other processes write the same file.
 */
export async function publishFile(
  path: string,
  contents: string | Uint8Array,
  { mode, check }: PublishOptions = {},
): Promise<void> {
  const target = await realpath(path).catch(() => path)
  const old = await stat(target).catch(() => undefined)
  if (old?.isFile() === false) throw new Error(`${path} is not a regular file`)
  // Hidden from patterns such as `*.conf`, but with the extension that a checker may require.
  const name = `.${randomBytes(6).toString('hex')}.${basename(target).slice(-60)}`
  const staged = join(dirname(target), name)
  const file = await platformFiles.open(staged, 'wx+')
  try {
    try {
      await file.writeFile(contents)
      if (mode === undefined && old) await file.chown(old.uid, old.gid).catch(() => {})
      await file.chmod(mode ?? (old?.mode ?? 0o600) & 0o777)
      await file.sync()
    } finally {
      await file.close()
    }
    await check?.(staged)
    await platformFiles.rename(staged, target)
  } catch (error) {
    await rm(staged, { force: true })
    throw error
  }
  // The file is already replaced, and some file systems cannot sync a directory.
  await platformFiles.syncDirectory(dirname(target)).catch(() => {})
}
