import { Command, InvalidArgumentError } from 'commander'
import { shortHelp } from './commands.js'

export interface ScriptOptions {
  readonly members: number
  /** The first of a range of ports: client ports, then peer ports. Defaults to free ports. */
  readonly firstPort: number | undefined
  /** Kept on exit. Defaults to a temporary folder that is deleted on exit. */
  readonly dataDirectory: string | undefined
  /** Whether to print every log line of the members. */
  readonly verbose: boolean
  /** Flags passed to every member. */
  readonly memberFlags: readonly string[]
}

/** Parses the command line. Prints an error and exits if it is invalid. */
export function readOptions(words: readonly string[]): ScriptOptions {
  const command = new Command('npm run cluster --')
    .usage('[options] [-- member flags]')
    .description(
      'Starts a local cluster on the loopback interface and accepts these commands:\n' +
        `${shortHelp()}\n` +
        'Press a key, optionally followed by a member name. Piped input has one command per line.',
    )
    .option('--members <count>', 'number of members', wholeNumber(1, 9), 3)
    .option(
      '--port <first>',
      'first of a range of client ports, followed by peer ports (default: free ports)',
      wholeNumber(1, 65_000),
    )
    .option('--data-dir <path>', 'data directory (default: a temporary folder, deleted on exit)')
    .option('--verbose', 'print all member logs, not just warnings and errors', false)
    .argument('[flags...]', 'flags passed to every member, such as --engine memory')
    .parse(words, { from: 'user' })
  const given = command.opts<{
    members: number
    port?: number
    dataDir?: string
    verbose: boolean
  }>()
  return {
    members: given.members,
    firstPort: given.port,
    dataDirectory: given.dataDir,
    verbose: given.verbose,
    memberFlags: command.args,
  }
}

function wholeNumber(smallest: number, largest: number): (text: string) => number {
  return (text) => {
    const value = Number(text)
    if (Number.isInteger(value) && value >= smallest && value <= largest) return value
    throw new InvalidArgumentError(`must be an integer from ${smallest} to ${largest}`)
  }
}
