import { execFileSync } from 'node:child_process'

const packages = 'etcd-server etcd-client nghttp2-client curl python3-etcd3gw'

/** Debian's packages are installed for this interpreter, which may not be the first on the PATH. */
export const systemPython = '/usr/bin/python3'

/** Checks, before any suite runs, that etcd and the other required programs are installed. */
export function setup(): void {
  for (const [program, ...args] of [
    ['etcd', '--version'],
    ['etcdctl', 'version'],
    ['nghttp', '--version'],
    ['h2load', '--version'],
    ['curl', '--version'],
    [systemPython, '-c', 'import etcd3gw'],
  ] as const) {
    try {
      execFileSync(program, args, {
        stdio: 'ignore',
        env: { ...process.env, ETCDCTL_API: '3' },
      })
    } catch (error) {
      const message = `cannot run ${program} ${args.join(' ')}; on Debian: apt-get install ${packages}`
      throw new Error(message, { cause: error })
    }
  }
}
