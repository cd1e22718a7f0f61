// Node has no API for ACLs, so this uses the system's `ls` and `cp`.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'

/** Resolves with the output, or with undefined if the program is missing or fails. */
export type RunTool = (program: string, args: readonly string[]) => Promise<string | undefined>

const runTool: RunTool = (program, args) =>
  promisify(execFile)(program, args, { timeout: 10_000, env: { PATH: process.env.PATH } }).then(
    ({ stdout }) => stdout,
    () => undefined,
  )

/**
 * Gives `target` the ACL of `source`, if it has one. Both paths are absolute. Returns false if the
 * ACL is lost, as it is without GNU cp.
 */
export async function copyAcl(source: string, target: string, run = runTool): Promise<boolean> {
  const hasAcl = async (path: string) => /^\S{10}\+/.test((await run('ls', ['-ld', path])) ?? '')
  if (!(await hasAcl(source))) return true
  const copied = await run('cp', ['--attributes-only', '--preserve=mode', source, target])
  return copied !== undefined && hasAcl(target)
}
