import { execFile, execFileSync } from 'node:child_process'
import { dirname, join } from 'node:path'
import type { Step } from './scenario.js'

/** The version used for the recordings. Other versions print different output. */
const neededVersion = 'etcdctl version: 3.7.'
const patienceMs = 20_000

/**
 * Returns METASTORE_ETCDCTL or the etcdctl on the PATH. Undefined if it is missing or has the wrong
 * version.
 */
export function findEtcdctl(): string | undefined {
  const path = process.env.METASTORE_ETCDCTL ?? 'etcdctl'
  try {
    const version = execFileSync(path, ['version'], {
      encoding: 'utf8',
      env: { ...process.env, ETCDCTL_API: '3' },
    })
    return version.includes(neededVersion) ? path : undefined
  } catch {
    return undefined
  }
}

/** A program's exit status and output, without logs and help text. */
export interface ProgramEnd {
  readonly code: number | string
  readonly stdout: string
  readonly stderr: string
}

/** Runs etcdctl, or another program from its directory, against one server. */
export class EtcdPrograms {
  readonly #etcdctl: string
  readonly #endpoint: string
  readonly #folder: string

  /** Programs run in `folder`. */
  constructor(etcdctl: string, endpoint: string, folder: string) {
    this.#etcdctl = etcdctl
    this.#endpoint = endpoint
    this.#folder = folder
  }

  run([name = '', ...words]: readonly string[], { stdin, stopAfterMs }: Step): Promise<ProgramEnd> {
    const program = name === 'etcdctl' ? this.#etcdctl : join(dirname(this.#etcdctl), name)
    const namesEndpoints = words.some((word) => word.startsWith('--endpoints'))
    const options = {
      cwd: this.#folder,
      env: {
        PATH: process.env.PATH,
        HOME: this.#folder,
        ...(namesEndpoints ? {} : { ETCDCTL_ENDPOINTS: this.#endpoint }),
      },
      timeout: stopAfterMs ?? patienceMs,
      killSignal: 'SIGINT' as const,
    }
    return new Promise((resolve) => {
      const child = execFile(program, words, options, (error, stdout, stderr) =>
        resolve({
          code: error === null ? 0 : (error.code ?? error.signal ?? 'unknown'),
          stdout: withoutHelp(stdout),
          stderr: withoutLogs(withoutHelp(stderr)),
        }),
      )
      // A program that ignores its input may exit before it is written.
      child.stdin?.on('error', () => undefined).end(stdin ?? '')
    })
  }
}

function withoutHelp(text: string): string {
  return text.replace(/^Usage:\n[\s\S]*/m, 'Usage: <help>\n')
}

/** Removes log lines and panic stack traces. */
function withoutLogs(text: string): string {
  return text
    .replace(/^(\{"level":|\S+\t(debug|info|warn|error)\t).*\n?/gm, '')
    .replace(/^(panic: .*\n)[\s\S]*/m, '$1')
}
