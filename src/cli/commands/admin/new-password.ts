import { isUtf8 } from 'node:buffer'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { ParsedCommand } from '../../parsing/command-definition.js'
import type { CommandProcess } from '../../serve/serve.js'
import { askPasswords } from '../shared/prompts.js'

/** bcrypt's limit. etcd 3.4 would silently ignore the rest. */
const maxPasswordBytes = 72

/** Reads a user's new password from standard input, or twice from the terminal. */
export async function readNewPassword(
  user: string,
  { name, flags }: ParsedCommand<{ readonly 'password-stdin': boolean }>,
  process: CommandProcess,
): Promise<string> {
  const fail = (problem: string) => configurationError(`${name}: ${problem}`)
  let password: string
  if (process.stdin.isTTY) {
    const prompts = [`New password for ${quote(user)}: `, 'Repeat it: ']
    const [first = '', second] = await askPasswords(prompts, process)
    if (first !== second) throw fail('the passwords differ')
    password = first
  } else if (flags['password-stdin']) {
    let input = Buffer.alloc(0)
    for await (const chunk of process.stdin) {
      input = Buffer.concat([input, Buffer.from(chunk)])
      if (input.length > maxPasswordBytes + '\r\n'.length) break
    }
    if (!isUtf8(input)) throw fail('the password must be UTF-8 text')
    password = input.toString().replace(/\r?\n$/, '')
  } else {
    const other = 'cert-only' in flags ? ', or pass --cert-only' : ''
    throw fail(`${quote(user)} needs a new password; pipe it in with --password-stdin${other}`)
  }
  if (!/^[^\r\n]+$/.test(password) || Buffer.byteLength(password) > maxPasswordBytes) {
    throw fail(`the password must be one line of 1 to ${maxPasswordBytes} bytes`)
  }
  return password
}
