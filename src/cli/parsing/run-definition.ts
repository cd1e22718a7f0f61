import {
  allFlag,
  type CommandDefinition,
  clientFlags,
  expandFlag,
  namesFlag,
  requiredFlag,
  typedFlag,
} from './command-definition.js'
import { flag, repeatable, withChoices } from './flag.js'

export const runDefinition = {
  name: 'run',
  summary: 'Run a program with keys as environment variables',
  details:
    'Example: metastore run --prefix web/ -- python3 app.py, in which web/db/host is DB_HOST. ' +
    "Keys override inherited variables. Uses no shell, forwards signals, and exits with the program's code." +
    '\n\nWithout a cache file, an outage or unusable keys at the start give exit code 1, unless ' +
    'rolling finds the stable values in the history. A restart follows 500ms after the last ' +
    'change.' +
    '\n\nA --ready probe may take 30s, and the next follows after 250ms, or 5s once the start has ' +
    'failed. A ready program is probed only during a trial, or while it has a halted change. ' +
    'If the shell has never been able to run the probe (exit code 126 or 127), no change is ' +
    'blamed, and with rolling, run exits.' +
    '\n\nIn the foreground of a terminal, run leaves SIGINT, SIGQUIT and SIGWINCH to the terminal. ' +
    'To kill run with SIGKILL, signal its process group. A daemon that has detached is left ' +
    'running, unless run is PID 1. On Windows, the whole process tree is killed at once.',
  operands: [['<program...>', 'Program and its arguments, after --', 'not-empty']],
  flags: [
    repeatable(
      flag('--prefix <text>', 'Folder of the keys (required); if repeated, later ones win'),
    ),
    allFlag,
    requiredFlag,
    withChoices(
      flag(
        '--on-change <action>',
        'What to do when variables change: rolling, restart, signal:NAME or none (default: none). ' +
          'With rolling, which needs --report, one instance tries a change before the others, and returns to the stable values if the program fails. ' +
          "A signal does not update the program's environment",
      ),
      ['rolling', 'restart', 'signal:HUP', 'none'],
    ),
    flag(
      '--ready <command>',
      'Shell command that succeeds once the program is ready (default: ready after running for 3s)',
    ),
    flag('--ready-timeout <duration>', 'Time for --ready to succeed (default: 30s)'),
    flag(
      '--min-ready <duration>',
      'Time that the program must stay ready before it counts as ready (default: none)',
    ),
    flag(
      '--bake-time <duration>',
      'With rolling, time that the first instance, and then the whole fleet, must stay healthy with a change; a single instance bakes only once (default: 1m)',
    ),
    flag(
      '--job',
      'With rolling, the program ends when its work is done, so exit code 0 proves a change instead of failing it',
    ),
    flag('--schema <file>', 'JSON Schema that the merged keys must match'),
    flag(
      '--kill-timeout <duration>',
      'Time between SIGTERM and SIGKILL in a restart (default: 10s). In a stop, it limits only leftover processes',
    ),
    flag('--cache-file <path>', 'Save the keys here, and start from them during an outage'),
    flag(
      '--report <prefix>',
      'Keep a leased key under this prefix that tells the instances command which revision the program ' +
        'runs with. A change counts once the program is ready with it',
    ),
    typedFlag,
    namesFlag,
    expandFlag,
    repeatable(
      flag('--allow-env <name>', 'Let a key set this variable although it loads code; repeatable'),
    ),
    ...clientFlags,
  ],
} as const satisfies CommandDefinition
