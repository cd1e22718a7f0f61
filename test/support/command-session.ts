import { EventEmitter } from 'node:events'
import { Readable, Writable } from 'node:stream'
import type { runCommand } from '../../src/cli/command.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import type { Metastore } from '../../src/index.js'
import { temporaryFolder } from './temporary-folder.js'

/** One run of `metastore`. */
export interface Step {
  /** Arguments, separated by spaces. `""` is an empty one; see `runSession` for `<…>`. */
  readonly line: string
  readonly stdin?: string
  /** For a command that runs until interrupted: the output after which it gets SIGINT. */
  readonly until?: string
}

export interface Build {
  readonly runCommand: typeof runCommand
  readonly Metastore: Pick<typeof Metastore, 'create'>
}

export interface Result extends Step {
  readonly code: number
  readonly stdout: string
}

/** Runs the steps in this process, against a new server. */
export async function runSession(build: Build, steps: readonly Step[]): Promise<Result[]> {
  await using folder = await temporaryFolder('commands')
  await using server = await build.Metastore.create({ name: 'a' })
  const needsSecond = steps.some(({ line }) => line.includes('<second-endpoint>'))
  await using second = needsSecond ? await build.Metastore.create({ name: 'b' }) : undefined
  await server.store.leaseGrant({ id: 7n, ttl: 3600 })
  await server.store.put({ key: Buffer.from('seed/leased'), value: Buffer.from('1'), lease: 7n })
  const env = { ETCDCTL_ENDPOINTS: server.endpoints.join() }
  const unusedUrl = `http://127.0.0.1:${await freePort()}`
  const results: Result[] = []
  for (const step of steps) {
    const words = step.line.split(' ').map((word) =>
      word
        .replace('""', '')
        .replace('<folder>', folder.path)
        .replace('<unused-url>', unusedUrl)
        .replace('<endpoint>', env.ETCDCTL_ENDPOINTS)
        .replace('<second-endpoint>', second?.endpoints.join() ?? ''),
    )
    const { code, stdout } = await run(build, step, words, env)
    results.push({ ...step, code, stdout: normalize(stdout.replaceAll(folder.path, '<folder>')) })
  }
  return results
}

async function run(build: Build, { stdin, until }: Step, words: string[], env: object) {
  let stdout = ''
  const process: EventEmitter = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...words],
    env,
    stdin: Readable.from(stdin === undefined ? [] : [Buffer.from(stdin)]),
    stdout: new Writable({
      write(chunk, _, done) {
        stdout += chunk
        if (until !== undefined && stdout.includes(until))
          setImmediate(() => process.emit('SIGINT'))
        done()
      },
    }),
    stderr: new Writable({ write: (_chunk, _, done) => done() }),
  })
  const code = await build.runCommand(process as never)
  return { code, stdout }
}

/** What differs from run to run, or from release to release by definition. */
const variables: readonly (readonly [RegExp, string])[] = [
  [/\b(?!0{8})[0-9a-f]{16}\b/g, '<id>'],
  [/(, id |"id":)\d+/g, '$1<id>'],
  [/\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z| ?[+-]\d\d:?\d\d)?/g, '<time>'],
  [/(127\.0\.0\.1|localhost):\d+/g, '$1:<port>'],
  [/((?:metastore|Node) Version: |"(?:metastore|node)Version":")[\w.-]+/g, '$1<version>'],
]

function normalize(output: string): string {
  return variables.reduce((text, [pattern, name]) => text.replace(pattern, name), output)
}
