import { quote } from '../../../base/encoding/quoting.js'
import { printResult } from '../../output/result.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { readPlan, updatePlan } from './admin-folder.js'

/** Runs `metastore cert forget`. It needs no CA, so it also works during a rotation. */
export async function forgetMember(
  command: Subcommand<'cert forget'>,
  process: CommandProcess,
): Promise<void> {
  const [name = ''] = command.operands
  const directory = command.flags.dir || '.'
  const before = readPlan(directory)
  const members = before.members.filter((each) => each.name !== name)
  const names = members.map((each) => each.name)
  if (members.length === before.members.length)
    throw new Error(`admin/ has no member ${quote(name)}; it has ${names.join(', ')}`)
  if (members.length === 0) throw new Error(`${quote(name)} is the only member`)
  await updatePlan(directory, before, { ...before, members, hasInitialMembers: false })
  const line = `Forgot ${name}. The members are now ${names.join(', ')}.`
  await printResult([line], { name, members: names }, command, process)
}
