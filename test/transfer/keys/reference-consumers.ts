// `run`, `export` and `client.config` behind one interface, so that one test covers all three.

import { EventEmitter } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { inspect, parseEnv } from 'node:util'
import * as v from 'valibot'
import { runCommand } from '../../../src/cli/command.js'
import type { Client } from '../../../src/client.js'

export interface Site {
  readonly client: Client
  readonly endpoint: string
  readonly prefixes: string[]
  readonly report: string
  /** The start of the paths that an instance may use. Each consumer adds an extension. */
  readonly path: string
}

export interface Options {
  readonly expands: boolean
  /** Otherwise it reads the keys once. */
  readonly follows?: boolean
}

/** A service that needs `db/url`, and rejects one with "forbidden" in it. "fatal" fails later. */
export interface Service {
  url(): string | undefined
  log(): string
  /** Whether a service that reads the keys once has accepted them. */
  readonly isAccepted: Promise<boolean>
  stop(): Promise<unknown>
}

export type Consumer = (site: Site, options: Options) => Service

const read = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : undefined)

function launch({ endpoint }: Site, words: string[], url: Service['url']): Service {
  let output = ''
  const sink = { write: (text) => (output += text), on: () => {} }
  const fake = Object.assign(new EventEmitter(), {
    argv: ['node', 'metastore', ...words],
    env: { PATH: process.env.PATH, ETCDCTL_ENDPOINTS: endpoint, INHERITED: 'from the process' },
    stdout: sink,
    stderr: sink,
  })
  const isAccepted = runCommand(fake as never).then((code) => code === 0)
  const stop = () => {
    fake.emit('SIGTERM')
    return isAccepted
  }
  return { url, log: () => output, isAccepted, stop }
}

const runWith =
  (onChange: string): Consumer =>
  (site, { expands, follows }) => {
    const { path, prefixes, report } = site
    const url = { type: 'string', pattern: '^(?![^]*forbidden)' }
    writeFileSync(`${path}.json`, JSON.stringify({ properties: { db: { properties: { url } } } }))
    const words = ['run', ...prefixes.flatMap((prefix) => ['--prefix', prefix])]
    words.push('--schema', `${path}.json`)
    if (expands) words.push('--expand')
    if (follows) {
      words.push('--on-change', onChange, '--report', report, '--cache-file', `${path}.cache`)
      words.push('--ready', `test "$(cat '${path}.out')" = "$DB_URL"`)
      if (onChange === 'rolling') words.push('--bake-time', '100ms')
    }
    const start = 'case $DB_URL in *fatal*) exit 3; esac; printf %s "$DB_URL" >"$0"'
    const program = follows ? `${start}; exec sleep 600` : start
    words.push('--', 'sh', '-c', program, `${path}.out`)
    return launch(site, words, () => read(`${path}.out`))
  }

const exportAs =
  (format: string, urlOf: (text: string) => string | undefined): Consumer =>
  (site, { expands, follows }) => {
    const { path, prefixes, report } = site
    const words = ['export', ...prefixes, '--format', format, '--output', `${path}.out`]
    words.push('--check', `! grep -q 'app:forbidden' "$METASTORE_FILE"`)
    if (expands) words.push('--expand')
    if (follows) words.push('--watch', '--report', report)
    return launch(site, words, () => {
      const text = read(`${path}.out`)
      return text && urlOf(text)
    })
  }

/** Its message quotes the part of the value that was inserted. */
const Url = v.pipe(
  v.string(),
  v.check(
    (url) => !url.includes('forbidden'),
    ({ input }) => `weak password ${/app:(.*)@/.exec(input)?.[1]}`,
  ),
)

const configWith =
  (rolling?: { ready: () => boolean; bakeTimeMs: number }): Consumer =>
  ({ client, prefixes, report, path }, { expands, follows }) => {
    let [log, url] = ['', (): string | undefined => undefined]
    const onError = (error: unknown) => (log += inspect(error))
    const opening = client.config(prefixes, v.object({ db: v.object({ url: Url }) }), {
      expand: expands,
      onError,
      ...(follows && { report, rolling, cacheFile: `${path}.cache` }),
    })
    const opened = opening.then((config) => {
      url = () => config.value.db.url
      config.on('change', ({ value }) => {
        log += 'changed\n'
        if (value.db.url.includes('fatal')) throw new Error('cannot connect')
      })
      return config
    })
    const config = opened.catch((error) => void onError(error))
    const stop = async () => (await config)?.close()
    return { url: () => url(), log: () => log, isAccepted: config.then(Boolean), stop }
  }

export const consumers = {
  run: runWith('restart'),
  'run rolling': runWith('rolling'),
  'export env': exportAs('env', (text) => parseEnv(text).DB_URL),
  'export nested-json': exportAs('nested-json', (text) => JSON.parse(text).db.url),
  config: configWith(),
  'config rolling': configWith({ ready: () => true, bakeTimeMs: 0 }),
}
