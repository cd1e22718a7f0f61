import { acceptCommand } from '../domain/remedies/recovery-steps.js'
import type { MemberConfiguration } from './configuration/index.js'
import { recoverCommand } from './recover-command.js'

const anyAccept = new RegExp(acceptCommand('(\\S+)'), 'g')

/** Gives the `accept` commands in a text this member's settings, which are those of `recover`. */
export function withOwnAccept(flags: MemberConfiguration, text: string): string {
  return text.replace(anyAccept, (_, problem: string) =>
    recoverCommand(flags).replace('recover', `accept ${problem}`),
  )
}
