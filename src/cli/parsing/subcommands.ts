import { adminCommands } from './admin-definitions.js'
import {
  backupKeyFlag,
  type CommandDefinition,
  clientFlags,
  connectionFlags,
  dryRunFlag,
  includeRecordsFlag,
  keepAccessFlag,
  type Parsed,
  resultJsonFlag,
  waitFlags,
} from './command-definition.js'
import { copyCommands } from './copy-definitions.js'
import { flag, withChoices } from './flag.js'
import { historyCommands } from './history-definitions.js'
import { keyCommands } from './key-definitions.js'
import { ruleCommands } from './rule-definitions.js'
import { runDefinition } from './run-definition.js'
import { setupCommands } from './setup-definitions.js'
import { topicCommands } from './topic-verbs.js'
import { transferCommands } from './transfer-definitions.js'

const file = ['<file>', 'File name or s3://bucket/key'] as const
const fileKinds =
  'The file is a metastore or etcd snapshot, or the member/snap/db file of a stopped etcd.'

const yesFlag = flag('-y, --yes', 'Do not ask; required if standard input is not a terminal')

const recover = {
  name: 'recover',
  summary: 'Recover a cluster that has lost its quorum, its data or its addresses',
  details:
    'On each machine in turn, run this command and then start the member. It compares the local ' +
    'data, the peers and the backup, and asks before it acts. It sets old data aside, and deletes none.\n\n' +
    "Give it the member's --config-file, or the member's flags and variables.",
  flags: [
    flag(
      '--from <source>',
      'Source to keep: local, backup, cluster, a backup directory or s3://bucket/prefix, or a snapshot file (default: the one with every surviving write)',
    ),
    flag(
      '--to <time>',
      'Return to this time or revision of the backup, such as 15m (ago) or 2026-03-01T14:30',
    ),
    flag('--timeline <id>', "The backup's timeline to restore, if there are several"),
    keepAccessFlag,
    backupKeyFlag,
    dryRunFlag,
    yesFlag,
    flag('--json', 'Print the result as JSON; requires --yes or --dry-run'),
  ],
  takesServerFlags: true,
} as const satisfies CommandDefinition

const accept = {
  name: 'accept',
  summary: 'Overrule a safeguard, as the status or an error advises',
  details:
    'backup-not-current makes restores read the running cluster, and waits up to 60 s for ' +
    'that. First stop any other cluster that writes to the backup. Other timelines are not deleted.\n\n' +
    'backup-missing makes one member forget the archive that is gone.\n\n' +
    'recovery-ignored deletes the marks of a rehearsed recovery from the backup and the member, after asking.\n\n' +
    'data-lost allows a member that has lost its data to create an empty cluster.\n\n' +
    "bootstrap-mismatch makes a member forget that its peers had another cluster's data.\n\n" +
    'force-flag-ignored makes --force-new-cluster apply again at the next start.\n\n' +
    "Give it the member's --config-file, or the member's flags and variables.",
  operands: [
    [
      '<problem>',
      'Problem name: backup-not-current, backup-missing, recovery-ignored, data-lost, bootstrap-mismatch or force-flag-ignored',
    ],
  ],
  flags: [backupKeyFlag, dryRunFlag, yesFlag, resultJsonFlag],
  takesServerFlags: true,
} as const satisfies CommandDefinition

const snapshot = {
  name: 'snapshot',
  summary: 'Save, verify and restore backups',
  commands: [
    {
      name: 'save',
      summary: 'Save a snapshot of a running server',
      details:
        'Uses the first endpoint that passes a linearizable read. Authentication requires the root role.',
      operands: [file],
      flags: [
        includeRecordsFlag,
        flag('--allow-stale', 'If no endpoint has a quorum, save what the first one has'),
        backupKeyFlag,
        dryRunFlag,
        resultJsonFlag,
        ...clientFlags,
      ],
    },
    {
      name: 'status',
      summary: 'Verify a snapshot and print a summary',
      details: fileKinds,
      operands: [file],
      flags: [backupKeyFlag, resultJsonFlag],
    },
    {
      name: 'restore',
      summary: "Create a new member's data directory from a snapshot",
      details:
        `${fileKinds} To restore a cluster, restore every member from the same file. ` +
        'Topic records are restored from <file>.records, if it exists. For a continuous backup, use recover.\n\n' +
        'Accepts the server flags for member identity and data location: --name, --data-dir, ' +
        '--wal-dir, --engine, --initial-cluster, --initial-advertise-peer-urls and ' +
        '--initial-cluster-token, or reads them from --config-file.',
      operands: [['[file]', file[1]]],
      flags: [
        // These are rejected with the matching `recover` command.
        flag('--from <url>', 'Use recover').hideHelp(),
        flag('--to <time>', 'Use recover').hideHelp(),
        flag('--timeline <id>', 'Use recover').hideHelp(),
        flag(
          '--bump-revision <number>',
          'Amount to add to the restored revision, so that revisions cached by clients are older ' +
            'than any in the new cluster. History is compacted; 0 preserves revisions and history ' +
            '(default: a billion or more, by the clock, or by the token for a cluster)',
        ),
        keepAccessFlag,
        backupKeyFlag,
        dryRunFlag,
        resultJsonFlag,
      ],
      takesServerFlags: true,
    },
    {
      name: 'list',
      summary: 'Show the periods that a continuous backup can restore',
      details:
        'Prints the timelines, periods and gaps, with revisions and times that recover --to and ' +
        'export --at accept.',
      operands: [['<url>', 'Backup directory or s3://bucket/prefix', 'not-empty']],
      flags: [
        flag(
          '--verify',
          'Replay every period and compare the recorded hashes; exit with code 1 on any damage or gap',
        ),
        backupKeyFlag,
        resultJsonFlag,
      ],
    },
    {
      name: 'delete',
      summary: 'Delete an old timeline of a continuous backup',
      details:
        'Shows what it will delete, and asks. It rejects a timeline that a restore of the latest ' +
        'state may need. First stop any cluster that still writes the timeline.',
      operands: [['<url>', 'Backup directory or s3://bucket/prefix', 'not-empty']],
      flags: [
        flag('--timeline <id>', 'The timeline, from snapshot list (required)'),
        backupKeyFlag,
        dryRunFlag,
        yesFlag,
        resultJsonFlag,
      ],
    },
  ],
} as const satisfies CommandDefinition

const topic = {
  name: 'topic',
  summary: 'Manage topics, and append and read records',
  commands: topicCommands,
} as const satisfies CommandDefinition

const mirror = {
  name: 'mirror',
  summary: 'Copy a running etcd or metastore cluster to another one',
  details:
    'Copies all keys, then replicates changes until interrupted. The destination assigns its own ' +
    'revisions. Copies of leased keys expire after the mirror stops.',
  flags: [
    flag('--from <urls>', 'Source endpoints, all in one cluster (required)'),
    flag('--to <urls>', 'Destination endpoints (default: 127.0.0.1:2379)'),
    flag('--prefix <text>', 'Copy only keys with this prefix (default: all keys)'),
    flag(
      '--overwrite-once',
      'Overwrite the keys that the destination has at the start, and delete those missing from ' +
        'the source; use it to resume an earlier mirror',
    ),
    flag(
      '--overwrite',
      "Like --overwrite-once, but also discard the destination's later writes, and follow a " +
        'restore of the source',
    ),
    dryRunFlag,
    flag('--max-txn-ops <number>', 'Maximum operations per destination transaction (default: 128)'),
    flag('--json', 'Print progress as JSON, one object per line'),
    ...connectionFlags('Source connection:', 'from-'),
    ...connectionFlags('Destination connection:', 'to-'),
  ],
} as const satisfies CommandDefinition

const instances = {
  name: 'instances',
  summary: 'Show which instances of a service run with the current settings',
  details:
    'Lists the instances that report under a prefix as current, behind or rejecting, shows the stable ' +
    'revision and the trial of each rolling fleet, and prints the command that undoes a rejected ' +
    'change. Only --retry, --promote and --undo-on-reject write.' +
    '\n\n--wait waits for the last write before it began. Later changes do not fail it, unless ' +
    'they replace its values before their trial, or share that trial and halt it. It outlasts ' +
    'a paused trial, and an instance that vanishes holds it until another replaces it. It ' +
    'must be able to read one prefix of each report, and sees only trials and rejections in ' +
    'the others.' +
    '\n\n--promote fails if a prefix has lost all its keys. A user who cannot read every prefix ' +
    'promotes the newest reported values, and so cannot promote values that wait behind a ' +
    'running trial.' +
    '\n\nAn instance that exits after a rejection stays listed for 30s, or until the settings ' +
    'change or a later instance is current. One that cannot write its report continues, but ' +
    'with rolling takes no change.',
  operands: [['<prefix>', 'Prefix that the instances report under', 'not-empty']],
  flags: [
    flag(
      '--wait',
      'Wait until the change is stable and all instances are current; exit with code 1 as soon as one ' +
        'rejects it or its trial halts',
    ),
    ...waitFlags,
    flag(
      '--retry',
      'First begin a halted or paused trial again; needs write access to .rollout/ under the report prefix',
    ),
    flag(
      '--promote',
      'First make the stored values stable without a trial; needs the same access as --retry',
    ),
    flag(
      '--check',
      'Exit with code 1 while a trial of the stored values is halted, or if the prefix has neither reports nor rollout state. Passes although a schema rejects the settings',
    ),
    resultJsonFlag,
    ...clientFlags,
  ],
} as const satisfies CommandDefinition

const status = {
  name: 'status',
  summary: 'Show the status of every member, and any problems',
  details:
    'Exits with code 1 if the cluster is unhealthy: a member is unreachable, has no leader or may ' +
    'not vote yet, members disagree on the leader, an alarm is active, or the cluster started ' +
    'empty although its backup has data. With --check, any problem causes exit code 1.' +
    '\n\nReaches the members at their advertised client URLs, and one endpoint must be a voter. ' +
    'Needs no role, and no quorum except to log in with a password.',
  flags: [
    flag('--check', 'Also show versions and certificates, and exit with code 1 on any problem'),
    flag('--json', 'Print the status as JSON'),
    ...clientFlags,
  ],
} as const satisfies CommandDefinition

const top = {
  name: 'top',
  summary: 'Show the largest prefixes and the busiest clients',
  details:
    'Covers the whole cluster, and its clients over the last minute. Refreshes in a terminal until ' +
    'interrupted, and otherwise prints once. Authentication requires the root role. An owner gets the ' +
    'sizes and quotas inside an owned prefix, without the clients.' +
    '\n\nKEYS and SIZE count current data, and VERSIONS and HISTORY what a compaction would remove. ' +
    'WRITES and WRITTEN are the number and size of successful writes. "top a/b/" omits requests ' +
    'that read all of a/.' +
    '\n\nA client is identified by its user, or else by its certificate name, connection or host. ' +
    'A range counts under the prefix that contains all of it, and a transaction under its ' +
    'first operation. A transaction is a write only if the branch that ran has one.',
  operands: [['[prefix]', 'Show only keys and activity under this prefix, such as /registry/']],
  flags: [
    withChoices(
      flag(
        '--sort <column>',
        'Sort prefixes by keys, bytes or history, and clients by requests, time, bytes, watches, ' +
          'writes or written (default: bytes with history, and time)',
      ),
      ['keys', 'bytes', 'history', 'requests', 'time', 'watches', 'writes', 'written'],
    ),
    flag('--limit <number>', 'Maximum number of prefixes and of clients (default: 20)'),
    flag('--json', 'Print once, as JSON'),
    ...clientFlags,
  ],
} as const satisfies CommandDefinition

const healthcheck = {
  name: 'healthcheck',
  summary: 'Check that the local member is ready',
  details:
    "Finds the member's process (Linux only), and requests /readyz at the URLs that its flags, " +
    'variables or configuration file name. Exits with code 1 unless it is ready. ' +
    "Run it as root or as the member's user.",
  flags: [
    flag('--pid <number>', "The member's process ID, if several members are running"),
    flag(
      '--cert <path>',
      "Client certificate (PEM); also ETCDCTL_CERT (default: the member's own)",
    ),
    flag('--key <path>', 'Private key (PEM) of the client certificate; also ETCDCTL_KEY'),
    resultJsonFlag,
  ],
} as const satisfies CommandDefinition

/** These three need no handler: the parser prints their output. */
const completion = {
  name: 'completion',
  summary: 'Print a shell completion script for bash or zsh',
  details:
    'To enable it, add "source <(metastore completion bash)" to ~/.bashrc, or ' +
    '"source <(metastore completion zsh)" to ~/.zshrc after compinit.',
  operands: [['<shell>', 'Shell name (bash or zsh)']],
} as const satisfies CommandDefinition
const help = {
  name: 'help',
  summary: 'List the commands, or print the help for one',
  operands: [['[command...]', 'Command, such as get or topic create, or serve for the server']],
} as const satisfies CommandDefinition
const version = {
  name: 'version',
  summary: 'Print the version',
  flags: [resultJsonFlag],
} as const satisfies CommandDefinition

const printingCommands = [completion, help, version] as const

/** The sections of `metastore help`. */
export const commandSections = [
  {
    title: 'Keys',
    summary: 'Read, write, copy and watch keys',
    commands: [...keyCommands, ...copyCommands],
  },
  { title: 'History', summary: 'See who changed what, and undo it', commands: historyCommands },
  {
    title: 'Config',
    summary: 'Use keys as files or environment variables',
    commands: [...transferCommands, runDefinition, instances],
  },
  {
    title: 'Setup',
    summary: 'Create a secure cluster and its certificates',
    commands: setupCommands,
  },
  { title: 'Cluster', summary: 'Check health and load', commands: [status, top, healthcheck] },
  {
    title: 'Admin',
    summary: 'Manage members, users, history and prefix rules',
    commands: [...adminCommands, ...ruleCommands],
  },
  {
    title: 'Backup',
    summary: 'Save, restore or copy a cluster',
    commands: [recover, accept, snapshot, mirror],
  },
  { title: 'Topics', summary: topic.summary, commands: [topic] },
  {
    title: 'Other',
    summary: 'Set up your shell and get help',
    commands: printingCommands,
  },
] as const

/** Every top-level command, in the order of the help. */
export const subcommands = commandSections.flatMap<CommandDefinition>(({ commands }) => commands)

type AnyCommand = Parsed<(typeof commandSections)[number]['commands'][number]>

/** The commands that have a handler. */
export type CommandName = Exclude<AnyCommand['name'], (typeof printingCommands)[number]['name']>

export function hasHandler(definition: CommandDefinition): boolean {
  return !printingCommands.some((each) => each === definition)
}

/** A handler's argument, such as `Subcommand<'topic create'>`. It has only that command's flags. */
export type Subcommand<Name extends CommandName = CommandName> = Extract<AnyCommand, { name: Name }>

/** Returns the definitions along a command's path, starting with the top-level one. */
export function definitionsOf(
  [name, ...rest]: readonly string[],
  among: readonly CommandDefinition[] = subcommands,
): CommandDefinition[] {
  const found = among.find((each) => each.name === name)
  return found === undefined ? [] : [found, ...definitionsOf(rest, found.commands ?? [])]
}
