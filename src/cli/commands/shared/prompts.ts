// Questions for the person at the terminal.

import { createInterface } from 'node:readline'
import { configurationError, MetastoreError } from '../../../base/errors/errors.js'
import type { CommandProcess } from '../../serve/serve.js'

/** Reads a line per prompt without echo: readline puts the terminal in raw mode and has no output. */
export async function askPasswords(
  prompts: readonly string[],
  { stdin, stderr }: CommandProcess,
): Promise<string[]> {
  using reader = createInterface({ input: stdin, terminal: true, historySize: 0 })
  const lines = reader[Symbol.asyncIterator]()
  const answers: string[] = []
  for (const prompt of prompts) {
    stderr.write(prompt)
    const { value, done } = await lines.next()
    stderr.write('\n')
    if (done) throw new MetastoreError('request-canceled', 'no password entered')
    answers.push(value)
  }
  return answers
}

/** Throws unless a person at a terminal answers yes. */
export async function confirm(
  command: string,
  question: string,
  { stdin, stderr }: CommandProcess,
): Promise<void> {
  if (!stdin.isTTY) {
    throw configurationError(
      `${command}: nothing was changed, because standard input is not a terminal; add --yes to confirm`,
    )
  }
  stderr.write(`${question} [y/N] `)
  const lines = createInterface({ input: stdin, terminal: false })
  const { value: answer = '', done } = await lines[Symbol.asyncIterator]().next()
  lines.close()
  if (done) stderr.write('\n')
  if (!/^y(es)?$/i.test(answer.trim())) throw new Error(`${command} canceled; nothing was changed`)
}
