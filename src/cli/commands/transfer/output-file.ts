import type { Stats } from 'node:fs'
import { readFile, readlink, realpath, stat } from 'node:fs/promises'
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path'
import { codeOf } from '../../../base/disk/io-errors.js'
import { publishFile } from '../../../base/disk/publish-file.js'
import { configurationError, messageOf } from '../../../base/errors/errors.js'
import { copyAcl } from './file-acl.js'

/** Resolves if the file at this path may replace the output. */
export type Check = (candidate: string) => Promise<void>

/** A file that another program reads, and that someone else may have created. */
export class OutputFile {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  /**
   * Returns the absolute path behind any symbolic links, and the file's status if it exists.
   * @throws MetastoreError `configuration-invalid` if no regular file can be there
   */
  async locate(): Promise<{ target: string; old: Stats | undefined }> {
    const { path } = this
    try {
      // These lead to whatever the shell opened, such as a log that is being appended to.
      if (path === '-' || /^\/(dev\/(std|fd\/)|proc\/)/.test(resolve(path))) {
        throw new Error('not a regular file; omit --output to write to standard output')
      }
      const old = await stat(path).catch(ifMissing)
      if (old?.isFile() === false || path.endsWith(sep)) throw new Error('not a regular file')
      return { target: await followLinks(path), old }
    } catch (error) {
      const problem = codeOf(error) === 'ENOENT' ? 'its directory does not exist' : messageOf(error)
      throw configurationError(`cannot write ${path}: ${problem}`)
    }
  }

  /** Returns undefined if the file is missing or unreadable. */
  async read(): Promise<Buffer | undefined> {
    const { target } = await this.locate()
    return readFile(target).catch(() => undefined)
  }

  /** Replaces the file atomically, keeping its mode, owner and ACL. A failure leaves it as it was. */
  async replace(content: Buffer, check?: Check): Promise<void> {
    const { target, old } = await this.locate()
    try {
      await publishFile(target, content, {
        check: async (candidate) => {
          if (old !== undefined) await requireOwner(old, candidate)
          if (old !== undefined && mayHaveAcl(old)) await requireAcl(target, candidate)
          await check?.(candidate)
        },
      })
    } catch (cause) {
      if (codeOf(cause) !== 'EBUSY' || process.platform === 'win32') throw cause
      const problem = 'a mounted file cannot be replaced atomically; mount its directory instead'
      throw new Error(problem, { cause })
    }
  }
}

/** On Linux, the group bits are an ACL's mask, and without them it grants nothing. */
function mayHaveAcl({ mode }: Stats): boolean {
  return process.platform === 'linux' ? (mode & 0o070) !== 0 : process.platform !== 'win32'
}

function ifMissing(error: unknown): undefined {
  if (codeOf(error) !== 'ENOENT') throw error
}

/** Like `realpath`, but the file, or the one that a link points to, need not exist yet. */
async function followLinks(path: string): Promise<string> {
  const existing = await realpath(path).catch(ifMissing)
  if (existing !== undefined) return existing
  const directory = await realpath(dirname(path))
  const link = await readlink(path).catch(ifMissing)
  if (link === undefined) return join(directory, basename(path))
  return followLinks(isAbsolute(link) ? link : `${directory}${sep}${link}`)
}

/** Under another owner, the service might be unable to read the file, unless everyone can. */
async function requireOwner({ uid, gid, mode }: Stats, candidate: string): Promise<void> {
  const own = await stat(candidate)
  if ((own.uid === uid && own.gid === gid) || (mode & 0o444) === 0o444) return
  throw new Error(`cannot keep its owner ${uid}:${gid}; run as that user or as root`)
}

/** Without the ACL, its users would lose access, and on Linux the file's group would gain theirs. */
async function requireAcl(target: string, candidate: string): Promise<void> {
  if (await copyAcl(target, candidate)) return
  throw new Error('cannot keep its ACL; install GNU cp, or remove the ACL and use a group')
}
