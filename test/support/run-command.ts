import { EventEmitter } from 'node:events'
import { Readable } from 'node:stream'
import { runCommand } from '../../src/cli/command.js'

/** Runs a command line, or its words, in this process. `input` is piped in, or with `isTTY` typed. */
export async function runLine(line: string | string[], env: object, input = '', isTTY = false) {
  const printed = { out: '', err: '' }
  const process = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...(Array.isArray(line) ? line : line.split(' '))],
    env,
    stdin: Object.assign(Readable.from([input]), { isTTY }),
    stdout: { write: (text: string) => (printed.out += text) },
    stderr: { write: (text: string) => (printed.err += text) },
  })
  return { code: await runCommand(process as never), ...printed }
}
