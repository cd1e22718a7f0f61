// No type declares what most commands print with `--json`, so this runs them.
import { type Build, runSession, type Step } from '../../support/command-session.js'

const peer = '--initial-advertise-peer-urls <unused-url>'
const recover = `recover --name a --data-dir <folder>/data --listen-client-urls http://127.0.0.1:0 --listen-peer-urls <unused-url> ${peer}`
const password = (line: string): Step => ({ line: `${line} --password-stdin`, stdin: 'a secret\n' })

/** Each session starts a server whose only key is `seed/leased`. Add a line for a new command. */
const sessions: (string | Step)[][] = [
  [
    'put a/x 1',
    'put a/x 2 --reason tuning',
    'put a/y 3',
    'put a/x 3 --dry-run',
    'get seed/leased',
    'get a/ --prefix',
    'ls',
    'history a/x',
    'diff a/ --since 3',
    { line: 'watch a/x --rev 4', until: '}' },
    'undo 4 --dry-run',
    'undo 4 --yes',
    'rollback "" --all --to 1 --dry-run',
    'rollback a/ --to 4 --yes',
    'del a/x --dry-run',
    'del a/x',
    { line: 'import - --prefix i/', stdin: '{"x":"1"}' },
    { line: 'import - --prefix i/ --dry-run', stdin: '{"x":"2"}' },
    'export i/',
    'export i/ --format env --output <folder>/i.env',
    'instances seed/',

    'version',
    'status',
    'top',
    'member list',
    'member add b --peer-urls <unused-url> --dry-run',
    { line: 'mirror --from <endpoint> --to <second-endpoint>', until: 'following' },
    'compact 2 --yes',
    password('user add shop --write shop/ --read shared/'),
    password('user passwd shop'),
    'user list',
    'user remove shop --read shared/',
    password('auth enable'),
  ],
  [
    'snapshot save <folder>/a.db',
    'snapshot save <folder>/a.db --dry-run',
    'snapshot status <folder>/a.db',
    'snapshot restore <folder>/a.db --data-dir <folder>/data --dry-run',
    `snapshot restore <folder>/a.db --data-dir <folder>/data --name a --initial-cluster a=<unused-url> ${peer}`,
    `${recover} --dry-run`,
    'init a=127.0.0.1 --dir <folder>/c',
    'cert member b=127.0.0.2 --dir <folder>/c',
    'cert client shop --dir <folder>/c',
    'cert browser shop --dir <folder>/c',
    'cert renew --dir <folder>/c',
    'cert rotate start --dir <folder>/c',
  ],
  [
    'create t',
    'list',
    'describe t',
    'append t a',
    'read t',
    'quorum t',
    'elect t',
    'alter t retention.ms=9000000 --dry-run',
    'alter t retention.ms=9000000',
    'reassign t a --dry-run',
    'delete t',
  ].map((words) => `topic ${words}`),
]

/**
 * Returns the paths of the fields that each command prints, such as `changes.after.key`.
 * @throws Error if a command fails
 */
export async function outputNames(build: Build): Promise<[string, string[]][]> {
  const groups: [string, string[]][] = []
  for (const lines of sessions) {
    const steps = lines
      .map((each) => (typeof each === 'string' ? { line: each } : each))
      .map((step) => ({ ...step, line: `${step.line} --json` }))
    for (const { line, code, stdout } of await runSession(build, steps)) {
      if (code !== 0) throw new Error(`metastore ${line} exited with ${code}`)
      const [command] = line.match(/^((auth|cert|member|snapshot|topic|user) )?\S+/) ?? []
      const values = stdout
        .replaceAll(':<id>', ':0')
        .trim()
        .split(/(?<=\})\n(?=\{)/)
      groups.push([`output ${command}`, values.flatMap((text) => pathsOf(JSON.parse(text)))])
    }
  }
  return groups
}

function pathsOf(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(pathsOf)
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([field, inner]) => [
    field,
    ...pathsOf(inner).map((path) => `${field}.${path}`),
  ])
}
