import { chmodSync, cpSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { copyDependencies } from '../../scripts/release-bundle/dependencies.js'
import { copyRuntime } from '../../scripts/release-bundle/runtime.js'
import { entryPoint } from '../support/member-process.js'
import { StartedProcess } from '../support/started-process.js'
import { projectRoot } from '../tidy/source-tree.js'

export const isRoot = process.getuid?.() === 0

/** Takes the writable folders, `--` and a command. /proc and /dev stay as they are, as in a pod. */
const mountReadOnly = `
  mounts=$(for path in / /tmp /var/tmp "$1"; do findmnt --noheadings --output TARGET --target "$path"; done | sort -u)
  while [ "$1" != -- ]; do mount --bind "$1" "$1"; shift; done; shift
  echo "$mounts" | while read -r path; do mount -o remount,bind,ro "$path"; done
  exec "$@"`

type Wrap = (writable: readonly string[]) => string[]

/** Runs commands with a pod's restrictions, as far as this machine allows. */
export interface Sandbox {
  /** Otherwise, only file permissions keep a process from writing outside its volumes. */
  readonly mountsReadOnly: boolean
  /** The words that go before a command. */
  readonly wrap: Wrap
  /** The command line of `metastore`. */
  readonly metastore: readonly string[]
}

/** `folder` receives what the pods' user needs. Without root, that user is the current one. */
export async function sandbox(folder: string, uid: number, gid: number): Promise<Sandbox> {
  for (const path of [tmpdir(), folder]) chmodSync(path, 0o711)
  const asUser = isRoot ? ['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups'] : []
  const restricted = ['setpriv', '--no-new-privs', '--inh-caps=-all', '--ambient-caps=-all']
  const inNamespace = (flags: string[], writable: readonly string[]) => {
    return ['unshare', '--mount', ...flags, 'sh', '-ec', mountReadOnly, 'sh', ...writable, '--']
  }
  const ownUser = ['--map-current-user', '--keep-caps']
  const mounting: Wrap[] = [
    (writable) => [...inNamespace([], writable), ...asUser, ...restricted],
    (writable) => [...asUser, ...inNamespace(ownUser, writable), ...restricted],
  ]
  let mounted: Wrap | undefined
  for (const wrap of mounting) {
    if (mounted === undefined && (await succeeds(...wrap([folder]), 'true'))) mounted = wrap
  }

  let [node, main] = [process.execPath, entryPoint]
  // The checkout may be in root's home.
  if (!(await succeeds(...asUser, 'test', '-x', node, '-a', '-r', main))) {
    const image = join(folder, 'image')
    copyRuntime(image)
    copyDependencies(image)
    for (const name of ['dist', 'package.json']) {
      cpSync(join(projectRoot, name), join(image, name), { recursive: true })
    }
    ;[node, main] = [join(image, 'bin/node'), join(image, 'dist/main.js')]
  }
  const dns = join(folder, 'cluster-dns.mjs')
  cpSync(join(import.meta.dirname, 'cluster-dns.js'), dns)
  return {
    mountsReadOnly: mounted !== undefined,
    wrap: mounted ?? (() => [...asUser, ...restricted]),
    metastore: [node, `--import=${dns}`, main],
  }
}

async function succeeds(...[command, ...args]: string[]): Promise<boolean> {
  return (await StartedProcess.run({ command, args })).code === 0
}
