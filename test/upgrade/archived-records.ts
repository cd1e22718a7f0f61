import assert from 'node:assert/strict'
import { runLine } from '../support/run-command.js'

/** Runs a command that must succeed, and returns its output. */
export async function outputOf(line: string): Promise<string> {
  const { code, out, err } = await runLine(line, {})
  assert.equal(code, 0, `${line}\n${out}${err}`)
  return out
}
