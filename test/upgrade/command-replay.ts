import { EventEmitter } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable, Writable } from 'node:stream'
import { pathToFileURL } from 'node:url'
import type { runCommand } from '../../src/cli/command.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import type { Metastore } from '../../src/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { type Step, sessions } from './command-sessions.js'

export interface Build {
  readonly runCommand: typeof runCommand
  readonly Metastore: Pick<typeof Metastore, 'create'>
}

export interface Result extends Step {
  readonly code: number
  readonly stdout: string
}

const pathOf = (commit: string) => join(import.meta.dirname, 'commands', `${commit}.json`)

/** Returns a release's results by session. */
export function recordedCommands(commit: string): Record<string, Result[]> {
  return JSON.parse(readFileSync(pathOf(commit), 'utf8'))
}

/** Records the command lines that a release accepts, run against its own server. */
export async function recordCommands(commit: string, checkout: string): Promise<void> {
  const load = (file: string) => import(pathToFileURL(join(checkout, file)).href)
  // The bundle does not export `runCommand`.
  const folder = existsSync(join(checkout, 'src', 'cli')) ? 'cli' : 'server'
  const build = { ...(await load('dist/index.js')), ...(await load(`src/${folder}/command.ts`)) }
  const recording: Record<string, Result[]> = {}
  for (const [name, lines] of Object.entries(sessions)) {
    const steps = lines.map((each) => (typeof each === 'string' ? { line: each } : each))
    const results = (await runSession(build, steps)).filter(
      ({ code, isMisuse }) => code !== 2 || isMisuse,
    )
    if (results.some(({ code }) => code === 0)) recording[name] = results
  }
  writeFileSync(pathOf(commit), `${JSON.stringify(recording, undefined, 2)}\n`)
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
