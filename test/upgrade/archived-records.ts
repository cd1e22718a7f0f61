import assert from 'node:assert/strict'
import { runLine } from '../support/run-command.js'

/** Runs a command that must succeed, and returns its output. */
export async function outputOf(line: string): Promise<string> {
  const { code, out, err } = await runLine(line, {})
  assert.equal(code, 0, `${line}\n${out}${err}`)
  return out
}

/** Restores one of two members that never start. Their URLs determine the name of the restore point's file. */
export function restoreOneOfTwo(folder: string, name: 'a' | 'b'): Promise<string> {
  const urls = { a: 'http://127.0.0.1:2380', b: 'http://127.0.0.2:2380' }
  const identity = `--name ${name} --initial-advertise-peer-urls ${urls[name]} --initial-cluster a=${urls.a},b=${urls.b}`
  return outputOf(
    `snapshot restore --from ${folder}/archive --data-dir ${folder}/${name} ${identity} --json`,
  )
}
