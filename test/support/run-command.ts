import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { runCommand } from '../../src/cli/command.js'

/** Empty, except in the `encrypted` project. */
export function testKeyVariables(): Record<string, string> {
  const keyFile = process.env.METASTORE_TEST_KEY_FILE
  return keyFile === undefined ? {} : { METASTORE_BACKUP_KEY_FILE: keyFile }
}

/**
 * Runs a command line, or its words, in this process. `input` is piped in, or with `isTTY` typed.
 * A function is called when the command reads it.
 */
export async function runLine(
  line: string | string[],
  env: object,
  input: string | (() => Promise<string>) = '',
  isTTY = false,
) {
  const printed = { out: '', err: '' }
  async function* read() {
    yield typeof input === 'string' ? input : await input()
  }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...(Array.isArray(line) ? line : line.split(' '))],
    env: { ...testKeyVariables(), ...env },
    stdin: Object.assign(Readable.from(read()), { isTTY }),
    stdout: { write: (text: string) => (printed.out += text) },
    stderr: { write: (text: string) => (printed.err += text), on: () => {} },
  })
  return { code: await runCommand(process as never), ...printed }
}
