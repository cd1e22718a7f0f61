import {
  atFlag,
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  ignoredPrefixFlag,
  jsonFlag,
  prefixFlag,
  reasonFlag,
} from './command-definition.js'
import { flag } from './flag.js'

const pageFlags = [
  flag('--rev <number>', 'Read at this revision (default: the latest)'),
  atFlag,
  flag('--limit <number>', 'Maximum number of keys (default: all)'),
]

/** The commands for everyday work with keys. */
export const keyCommands = [
  {
    name: 'get',
    summary: 'Print the value of a key, or the keys and values under a prefix',
    details:
      'A pipe or file receives a single value byte for byte, without an added newline. ' +
      'Exits with code 3 if the key does not exist.',
    operands: [['<key>', 'Key']],
    flags: [
      prefixFlag,
      jsonFlag,
      ...pageFlags,
      flag('--keys-only', 'Print only keys, one per line'),
      flag('--print-value-only', 'Print only values, each followed by a newline'),
      ...clientFlags,
    ],
  },
  {
    name: 'put',
    summary: 'Set a key to the given value, or to standard input',
    operands: [
      ['<key>', 'Key', 'not-empty'],
      ['[value]', 'Value; put -- before one that starts with a dash'],
    ],
    flags: [
      flag('--keep-newline', 'Store a piped one-line secret although it ends with a newline'),
      flag('--json', 'Print the new revision as JSON'),
      dryRunFlag,
      reasonFlag,
      ...clientFlags,
    ],
  },
  {
    name: 'del',
    summary: 'Delete a key or a prefix, and print the number of deleted keys',
    operands: [['<key>', 'Key']],
    flags: [
      prefixFlag,
      flag('--all', 'Allow the prefixes "" and "/", which can delete every key'),
      dryRunFlag,
      flag('--json', 'Print the number of deleted keys and the revision as JSON'),
      reasonFlag,
      ...clientFlags,
    ],
  },
  {
    name: 'ls',
    summary: 'List the keys under a prefix',
    operands: [['[prefix]', 'Key prefix (default: all keys)']],
    flags: [
      ignoredPrefixFlag,
      jsonFlag,
      flag(
        '--type <types>',
        'List only the keys whose values are read as one of these comma-separated types: text, quoted (a JSON string), number, boolean, null, array, object or binary',
      ),
      ...pageFlags,
      ...clientFlags,
    ],
  },
  {
    name: 'watch',
    summary: 'Print the changes to a key or a prefix until interrupted',
    details: 'Resumes after a disconnect without gaps. With --json, prints one object per line.',
    operands: [['<key>', 'Key']],
    flags: [
      prefixFlag,
      jsonFlag,
      flag('--rev <number>', 'First revision to print (default: the next)'),
      ...clientFlags,
    ],
  },
] as const satisfies readonly CommandDefinition[]
