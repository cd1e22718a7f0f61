import {
  auditReasonFlag,
  type CommandDefinition,
  clientFlags,
  dryRunFlag,
  resultJsonFlag,
} from './command-definition.js'
import { flag, repeatable } from './flag.js'

const listFlags = [resultJsonFlag, ...clientFlags]
const changeFlags = [auditReasonFlag, dryRunFlag, ...listFlags]

const existingMember = ['<member>', 'Member name, ID or peer URL', 'not-empty'] as const

const member = {
  name: 'member',
  summary: 'List, add, promote and remove members',
  commands: [
    { name: 'list', summary: 'List the members', flags: listFlags },
    {
      name: 'add',
      summary: 'Add a member as a learner, and print the flags to start it with',
      details: 'A learner does not count towards the quorum. Start it, then promote it.',
      operands: [['<name>', 'Member name', 'not-empty']],
      flags: [
        flag('--peer-urls <urls>', 'Its peer URLs, such as https://10.0.0.4:2380 (required)'),
        flag('--learner', 'Has no effect').hideHelp(),
        ...changeFlags,
      ],
    },
    {
      name: 'promote',
      summary: 'Make a learner a voting member',
      details: 'Waits for it to start and catch up, for 60 s or --command-timeout.',
      operands: [existingMember],
      flags: changeFlags,
    },
    {
      name: 'remove',
      summary: 'Remove a member permanently',
      details:
        'Fails if too few of the other voters respond to form a quorum. Also accepts a former member that `status` names after a recovery.',
      operands: [existingMember],
      flags: [flag('--force', 'Leave the quorum check to the server'), ...changeFlags],
    },
  ],
} as const satisfies CommandDefinition

const userName = ['<name>', 'User name', 'not-empty'] as const
const passwordStdinFlag = flag(
  '--password-stdin',
  'Read the new password from standard input, instead of asking on the terminal',
)

const user = {
  name: 'user',
  summary: 'Manage users and their access to prefixes',
  commands: [
    {
      name: 'list',
      summary: 'List the users and what they can access',
      details:
        'Any user sees its own access, and an owner also sees who has access to its prefixes.',
      flags: listFlags,
    },
    {
      name: 'add',
      summary: 'Create a user, or give an existing one more access',
      details:
        'The permissions are kept in a role named user:<name>. In place of a prefix, ' +
        '__metastore/topics/<topic> selects exactly that topic. A consumer with a name also needs ' +
        '--write __consumers/<topic>/ for its offsets. An owner can grant access inside its prefix, ' +
        'and create users whose names begin with it.',
      operands: [userName],
      flags: [
        repeatable(flag('--read <prefix>', 'Allow reading and watching this prefix; repeatable')),
        repeatable(flag('--write <prefix>', 'Allow reading and writing this prefix; repeatable')),
        repeatable(
          flag(
            '--own <prefix>',
            'Allow writing this prefix, and managing its users and rules; repeatable',
          ),
        ),
        flag('--admin', 'Grant the root role: every key, and managing users, members and history'),
        flag(
          '--cert-only',
          'Set no password: the user logs in with a certificate that has its name',
        ),
        passwordStdinFlag,
        flag(
          '--issuer <url>',
          "Log in with this issuer's tokens; replaces the user's password or claims",
        ),
        repeatable(flag('--claim <name=value>', 'A claim that the token must have; repeatable')),
        flag(
          '--trust-team',
          "Allow access outside a team's prefix for a user whose login its owners set",
        ),
        flag(
          '--force',
          'Allow outer whitespace and a prefix that does not end with "/", and treat a topic\'s key as one',
        ),
        flag('--all', 'Allow the prefixes "" and "/", which can cover every key'),
        flag('--reuse-name', "Allow a removed user's name, so that its certificates log in again"),
        ...changeFlags,
      ],
    },
    {
      name: 'remove',
      summary: 'Remove a user, or with --read, --write or --own only that access',
      details:
        'Removing a user revokes the leases that it took, which deletes their keys. That also works ' +
        'after an interruption or `etcdctl user delete`. With --read, --write or --own, it exits with 1 if ' +
        'another grant still gives that access to any of the keys.',
      operands: [userName],
      flags: [
        repeatable(flag('--read <prefix>', 'Revoke what add --read gave; repeatable')),
        repeatable(flag('--write <prefix>', 'Revoke what add --write gave; repeatable')),
        repeatable(
          flag(
            '--own <prefix>',
            'Revoke ownership and all access inside, and list who keeps any; repeatable',
          ),
        ),
        flag('--only-leases', 'Keep the user and its access, and only revoke its leases'),
        ...changeFlags,
      ],
    },
    {
      name: 'passwd',
      summary: "Change a user's password",
      details:
        'A password replaces a token login. To change claims, use `user add NAME --issuer URL --claim NAME=VALUE`.',
      operands: [userName],
      flags: [passwordStdinFlag, ...changeFlags],
    },
  ],
} as const satisfies CommandDefinition

const auth = {
  name: 'auth',
  summary: 'Enable authentication',
  commands: [
    {
      name: 'enable',
      summary: 'Set a password for the user root, and enable authentication',
      details: 'Changes nothing if authentication is already enabled.',
      flags: [passwordStdinFlag, ...changeFlags],
    },
  ],
} as const satisfies CommandDefinition

const compact = {
  name: 'compact',
  summary: 'Delete the history before a time or revision',
  details:
    'Current keys are kept. Asks first, because history, diff and rollback need what it deletes.',
  operands: [
    ['<time>', 'Time or revision, such as 7d (ago), 2026-03-01, 1234 or now', 'not-empty'],
  ],
  flags: [
    flag('-y, --yes', 'Do not ask; required if standard input is not a terminal'),
    flag('--force', 'Compact even if the backup is failing or behind'),
    ...changeFlags,
  ],
} as const satisfies CommandDefinition

/** The commands that change members, users and history. */
export const adminCommands = [member, user, auth, compact] as const
