import { execFileSync } from 'node:child_process'
import { randomInt } from 'node:crypto'
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { readConfigText } from '../../src/member/configuration/index.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { withBoundStore } from './bound-store.js'
import { type Line, recordingLogger } from './recording-logger.js'
import { runLine, testKeyVariables } from './run-command.js'
import { temporaryFolder } from './temporary-folder.js'

export interface BackupSetup {
  /** Defaults to the directory `backups` beside the folders. */
  readonly url?: string
  /** Defaults to true, as in `init`. */
  readonly isEncrypted?: boolean
  /** Further lines for each member's configuration file. */
  readonly settings?: string
}

/** Runs `init` for members on their own loopback addresses. */
export async function createCluster(
  names: readonly string[],
  backup?: BackupSetup,
  initFlags: readonly string[] = [],
) {
  const folder = await temporaryFolder('setup')
  const running = new Map<string, Promise<Member>>()
  const closing = new AbortController()
  const lines: Line[] = []
  const moved = new Set<string>()
  const [network, port] = [`127.${randomInt(1, 255)}.${randomInt(1, 255)}`, await freePort()]
  const cluster = {
    port,
    lines,
    backupUrl: backup?.url ?? join(folder.path, 'backups'),
    path: (name: string) => join(folder.path, name),
    host: (name: string) => `${network}.${name.charCodeAt(0) + (moved.has(name) ? 100 : 0)}`,
    async setUp(line: string) {
      const { code, out, err } = await runLine(`${line} --dir ${folder.path}`, {})
      expect(code, err).toBe(0)
      return out
    },
    start(name: string, ...flags: string[]) {
      const words = ['--config-file', cluster.path(`${name}/metastore.yaml`), ...flags]
      const { configuration } = readInvocation({ words, environment: {}, readFile: readConfigText })
      const environment = { logger: recordingLogger(lines), signal: closing.signal, onFatal() {} }
      const starting = Member.start(configuration, { ...system, ...environment })
      running.set(name, starting.then(withBoundStore))
      return running.get(name)
    },
    async stop(...stopped: string[]) {
      await Promise.allSettled(stopped.map(async (name) => (await running.get(name)).close()))
    },
    wipe: (name: string) => rmSync(cluster.path(`${name}/data`), { recursive: true }),
    /** Issues a stopped member's folder for its second address, and takes any data there. */
    async move(name: string) {
      await using old = await temporaryFolder('moved')
      renameSync(cluster.path(name), join(old.path, name))
      moved.add(name)
      await cluster.setUp(`cert member ${name}=${cluster.host(name)}:${port}`)
      const data = join(old.path, name, 'data')
      if (existsSync(data)) renameSync(data, cluster.path(`${name}/data`))
    },
    /** Runs a command with the variables of a folder's env file, and returns all its output. */
    async as(user: string, line: string) {
      const { out, err } = await runLine(line, variablesOf(cluster.path(`${user}/env`)))
      return out + err
    },
  }
  onTestFinished(async () => {
    closing.abort()
    await cluster.stop(...running.keys())
    await folder[Symbol.asyncDispose]()
  })
  const members = names.map((name) => `${name}=${cluster.host(name)}:${port}`)
  const flags = backup ? ['--backup-url', cluster.backupUrl] : []
  const testKey = backup && testKeyVariables().METASTORE_BACKUP_KEY_FILE
  if (backup?.isEncrypted === false && !testKey) flags.push('--encrypt-backups=false')
  await cluster.setUp(['init', ...members, ...flags, ...initFlags].join(' '))
  if (testKey)
    for (const name of ['admin', ...names])
      copyFileSync(testKey, cluster.path(`${name}/backup.key`))
  for (const name of names)
    appendFileSync(cluster.path(`${name}/metastore.yaml`), backup?.settings ?? '')
  return cluster
}

const knownVariables = new Map<string, Record<string, string>>()

/** Tests poll with commands, so this starts a shell only if the file or its folder has changed. */
export function variablesOf(path: string): Record<string, string> {
  const state = JSON.stringify([path, readFileSync(path, 'utf8'), readdirSync(dirname(path))])
  return knownVariables.getOrInsertComputed(state, () => sourced('sh', path))
}

export function sourced(shell: string, path: string, cwd = '/'): Record<string, string> {
  const script = 'set -eu; . "$1"; env'
  const text = execFileSync(shell, ['-c', script, shell, path], {
    cwd,
    encoding: 'utf8',
    stdio: 'pipe',
  })
  return Object.fromEntries(
    [...text.matchAll(/^(ETCDCTL_\w+|METASTORE_BACKUP_KEY_FILE)=(.*)$/gm)].map((each) =>
      each.slice(1),
    ),
  )
}
