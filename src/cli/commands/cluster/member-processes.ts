import { readlinkSync, realpathSync, statSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import { listProcessIds, readProcessFile } from '../../../system/proc-files.js'
import type { InvocationSources } from '../../parsing/command-line.js'
import { definitionsOf } from '../../parsing/subcommands.js'

/** How a running member was started. */
export interface MemberProcess extends Pick<InvocationSources, 'words' | 'environment'> {
  readonly pid: string
  readonly workingDirectory: string
}

/**
 * Lists the processes on this machine or in this container that run `script` as a server. A health
 * check has no other way to learn the member's flags, or the variables that a script has set.
 */
export function findMemberProcesses(script: string, proc = '/proc'): MemberProcess[] {
  const ownScript = realpathSync(script)
  const ownMounts = attempt(() => readlinkSync(`${proc}/self/ns/mnt`))
  return listProcessIds(proc).flatMap((pid) => {
    const readStrings = (name: string) => readProcessFile(pid, name, proc)?.split('\0').slice(0, -1)
    const [program = '', ...args] = readStrings('cmdline') ?? []
    // An init process such as tini has the same arguments.
    if (!/^(node|bun|deno)/.test(basename(program))) return []
    // Of another user's process, only the arguments are readable. Assume that the rest is like ours.
    const mounts = attempt(() => readlinkSync(`${proc}/${pid}/ns/mnt`)) ?? ownMounts
    // A sandboxed service has its own mounts too, but unlike a container it shares our root.
    if (mounts !== ownMounts && !attempt(() => isOwnRoot(`${proc}/${pid}/root`))) return []
    const workingDirectory = attempt(() => readlinkSync(`${proc}/${pid}/cwd`)) ?? resolve()
    const at = args.findIndex(
      (arg) => attempt(() => realpathSync(resolve(workingDirectory, arg))) === ownScript,
    )
    const words = args.slice(at + 1)
    if (at < 0 || definitionsOf(words).length > 0) return []
    const variables = readStrings('environ')?.map((each) => each.split(/=(.*)/s, 2))
    const environment = variables === undefined ? process.env : Object.fromEntries(variables)
    return [{ pid: String(pid), words, environment, workingDirectory }]
  })
}

function isOwnRoot(path: string): boolean {
  const own = statSync('/')
  const other = statSync(path)
  return own.dev === other.dev && own.ino === other.ino
}

/** A process can exit at any time. */
function attempt<Result>(read: () => Result): Result | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
