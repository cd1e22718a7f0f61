/** One run of `metastore`. */
export interface Step {
  /** Arguments, separated by spaces. `""` is an empty one; see `command-replay.ts` for `<…>`. */
  readonly line: string
  readonly stdin?: string
  /** For a command that runs until interrupted: the output after which it gets SIGINT. */
  readonly until?: string
  /** Whether exit code 2 is the result to record, rather than a sign of a later command or flag. */
  readonly isMisuse?: boolean
}

const misuse = (line: string): Step => ({ line, isMisuse: true })
const alsoJson = (...lines: string[]) => lines.flatMap((line) => [line, `${line} --json`])
const recover =
  'recover --name a --data-dir <folder>/data --listen-client-urls http://127.0.0.1:0 ' +
  '--listen-peer-urls <unused-url> --initial-advertise-peer-urls <unused-url>'

/**
 * The command lines to record. Each session starts a server whose only key is `seed/leased`, and
 * runs its steps in order. Add a line for every new command, flag and kind of result.
 */
export const sessions: Readonly<Record<string, readonly (string | Step)[]>> = {
  general: ['--version', ...alsoJson('version', 'status'), misuse('--no-such-flag')],
  keys: [
    'put app/a 1',
    'put app/b two --json --reason setup',
    { line: 'put app/c', stdin: 'first\nsecond\n' },
    'put app/a 2 --reason tuning',
    'put app/empty ""',
    ...alsoJson('get app/a', 'get app/ --prefix', 'get seed/leased', 'get missing'),
    ...alsoJson('get missing --prefix', 'ls', 'ls app/ --limit 2', 'get app/a --keys-only'),
    'get app/c',
    'get app/a --rev 3',
    'get app/a --at 3',
    'get app/a --rev 1000',
    'get app/ --prefix --keys-only',
    'get app/ --prefix --print-value-only',
    'del app/b',
    'del missing',
    'del app/c --json',
    { line: 'watch app/ --prefix --rev 6', until: 'app/c' },
    { line: 'watch app/ --prefix --rev 6 --json', until: 'app/c' },
    ...alsoJson('history app/a', 'history app/ --prefix', 'history missing'),
    'history app/ --prefix --since 4 --until 8 --limit 2',
    'history app/ --prefix --author nobody',
    'history app/a --since 1000',
    ...alsoJson('history seed/ --prefix --skip-leased'),
    ...alsoJson('diff app/ --since 5', 'diff app/ --since 3 --until 6', 'diff none/ --since 3'),
    'diff app/a --since 3',
    'diff --key app/a --since 3',
    ...alsoJson('rollback app/ --to 5 --dry-run', 'rollback "" --to 1 --dry-run'),
    misuse('rollback app/ --to 5'),
    'rollback app/ --to 5 --yes --reason undo',
    ...alsoJson('rollback app/ --to 5 --yes'),
    'rollback app/ --to 1 --yes',
    'history app/a --limit 2',
    'rollback app/ --to 5 --yes --json',
    'del app/ --prefix',
    ...['get', 'del "" --prefix', 'diff app/', 'ls --limit x'].map(misuse),
  ],
  transfer: [
    { line: 'import - --prefix j/', stdin: '{"db":{"port":5432,"hosts":["a","b"]},"on":true}' },
    { line: 'import - --prefix y/', stdin: 'db:\n  port: 5432\nname: "a b"\n' },
    { line: 'import - --prefix e/', stdin: '# comment\nA=1\nB="two words"\nexport C=3\n' },
    { line: 'import - --prefix p/', stdin: 'A=1\nURL=http://a/b\n' },
    { line: 'import - --prefix e/ --format env --prune --dry-run', stdin: 'A=2\nD=4\nC=3\n' },
    { line: 'import - --prefix e/ --format env --dry-run --json', stdin: 'A=2\nD=4\n' },
    { line: 'import - --prefix e/ --format env --prune', stdin: 'A=2\nD=4\nC=3\n' },
    { line: 'import - --prefix e/ --format env', stdin: 'A=2\n' },
    { line: 'import - --prefix e/ --format json', stdin: '{' },
    'import <folder>/missing.json',
    'export ""',
    'export e/ --at 5',
    'export j/ --yaml',
    'export none/ --json',
    misuse('export e/ --format xml'),
  ],
  configuration: [
    {
      line: 'import - --prefix t/ --typed',
      stdin: 'db: { port: 5432, name: "1" }\nhosts: [a, b]\n',
    },
    ...['env', 'properties', 'nested-json', 'nested-yaml', 'toml'].flatMap((format) => [
      `export t/ --format ${format}`,
      `export t/ --format ${format} --typed`,
    ]),
    'export t/db/port --format raw',
    ...alsoJson('export t/ --format env --output <folder>/t.env'),
    { line: 'import - --prefix o/ --format toml', stdin: '[db]\nport = 1\n' },
    { line: 'import - --prefix o/ --format properties --json', stdin: 'db.port=2\n' },
    { line: 'import - --prefix o/ --dry-run --exit-code', stdin: '{"password":"secret"}' },
    { line: 'import - --prefix o/ --format yaml --document 2', stdin: 'a: 1\n---\nb: 2\n' },
  ],
  previews: [
    { line: 'import - --prefix a/', stdin: '{"db":{"max-size":1,"password":"secret"}}' },
    'put b/db/max-size 2',
    ...alsoJson('put a/c 1 --dry-run', 'del a/ --prefix --dry-run'),
    'diff a/ --since 2 --mask-secrets',
    'diff a/db/max-size --exact --since 2',
    'rollback a/db/max-size --exact --to 2 --dry-run',
    'export a/ b/ --format env --required b/',
    'export a/ none/ --format env --required none/',
    ...['spring', 'dotnet'].map((style) => `export a/ --format env --names ${style}`),
    { line: 'import - --prefix a --prune --prune-neighbors --dry-run', stdin: 'A=1\n' },
  ],
  undo: [
    { line: 'import - --prefix a/', stdin: '{"size":1,"password":"secret"}' },
    'put a/size 2',
    'put a/other 3',
    ...alsoJson('undo 4 --dry-run'),
    'undo 3 --yes',
    'undo 4 --yes --reason mistake',
    ...alsoJson('undo 4 --yes', 'undo 2 --yes'),
    'put a/size 5',
    'undo 3 --force --dry-run --mask-secrets',
    'undo 3 --force --yes --json',
    'undo 1000 --yes',
    'export --prefix a/',
    ...['undo', 'undo 5'].map(misuse),
  ],
  instances: [
    ...alsoJson('instances none/', 'instances seed/'),
    'instances none/ --wait --expect 2 --timeout 100ms',
    misuse('instances'),
  ],
  administration: [
    ...alsoJson('member list', 'compact 2 --dry-run'),
    'member add b --peer-urls http://127.0.0.1:1 --dry-run',
    'compact 2 --yes',
    { line: 'user add shop --write shop/ --read shared/ --password-stdin', stdin: 'a secret\n' },
    'user add web --read shop/ --cert-only --json',
    { line: 'user passwd shop --password-stdin', stdin: 'another secret\n' },
    ...alsoJson('user list'),
    'user remove shop --read shared/',
    'user remove web --json',
    { line: 'auth enable --password-stdin', stdin: 'a root secret\n' },
  ],
  snapshots: [
    ...alsoJson('snapshot save <folder>/a.db', 'snapshot status <folder>/a.db'),
    'snapshot restore <folder>/a.db --data-dir <folder>/one',
    'snapshot restore <folder>/a.db --data-dir <folder>/two --name b --bump-revision 0',
    'snapshot restore <folder>/a.db --data-dir <folder>/three --json',
    'snapshot restore <folder>/a.db --data-dir <folder>/one',
    misuse('snapshot status <folder>/missing.db'),
    misuse('snapshot save'),
  ],
  recover: [
    ...alsoJson(`${recover} --dry-run`),
    'snapshot save <folder>/a.db',
    // `--from` is left out: it would probe the default peer URL that the snapshot names.
    'snapshot restore <folder>/a.db --data-dir <folder>/data --name a --initial-cluster a=<unused-url> --initial-advertise-peer-urls <unused-url>',
    ...alsoJson(`${recover} --dry-run`, `${recover} --yes`),
    misuse(`${recover} --json`),
  ],
  mirror: [
    { line: 'mirror --from <endpoint> --to <second-endpoint>', until: 'following' },
    misuse('mirror --from <endpoint> --to <second-endpoint>'),
    {
      line: 'mirror --from <endpoint> --to <second-endpoint> --overwrite --json',
      until: 'following',
    },
    misuse('mirror'),
  ],
  topics: [
    ...alsoJson('topic list', 'topic create orders --partitions 2 --dry-run'),
    'topic create orders --partitions 2',
    'topic create orders',
    'topic create single',
    ...alsoJson('topic list', 'topic describe orders'),
    'topic append orders one two',
    'topic append orders --partition 1 three',
    { line: 'topic append single', stdin: 'a line\n' },
    ...alsoJson('topic read orders', 'topic read single'),
    'topic read orders --partition 1',
    'topic read orders --partition 0 --from 1',
    { line: 'topic read single --follow', until: 'a line\n' },
    'topic read orders --partition 9',
    'topic alter single retention.ms=86400000',
    'topic alter single --partitions 2',
    ...alsoJson('topic alter single --replicas 1', 'topic consumers orders'),
    'topic alter single --replicas 2',
    'topic consumers missing',
    ...alsoJson('topic reassign orders a', 'topic reassignments', 'topic elect orders'),
    ...alsoJson('topic quorum orders'),
    'topic accept-loss orders --partition 0',
    'topic append single more --json',
    'topic delete single',
    ...alsoJson('topic delete orders'),
    'topic describe orders',
    ...['topic create', 'topic alter orders', 'topic create t --partitions x'].map(misuse),
  ],
}
