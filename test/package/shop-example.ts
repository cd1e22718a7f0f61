// Installs examples/shop from the tarball, and runs the commands of its README.
import { randomInt } from 'node:crypto'
import { mkdirSync, rmSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { inject } from 'vitest'
import { codeBlocks } from '../compat/docs/manual.js'
import { StartedProcess } from '../support/started-process.js'
import { emptyProject } from './project.js'
import { userEnvironment } from './user.js'

export type Shop = Awaited<ReturnType<typeof installShop>>
export type Instance = Awaited<ReturnType<Shop['startInstance']>>

export const members = ['a', 'b', 'c']

export async function installShop() {
  const project = await emptyProject()
  const tarball = inject('tarball')
  await project.run('tar', '-xzf', tarball, '--strip-components=3', 'package/examples/shop')
  await project.run('npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', tarball)

  const blocks = (await codeBlocks('examples/shop/README.md')).map(({ code }) => code)
  const [, setUp, firstDeploy, start, deploy] = blocks
  const cluster = join(project.path, 'cluster')
  const bin = join(project.path, 'node_modules', '.bin')
  const env = {
    PATH: [bin, userEnvironment().PATH].join(delimiter),
    CLUSTER: cluster,
    PORT: '0',
    BAKE_TIME_MS: '100',
    NO_COLOR: '1',
  }
  const inShell = (script: string) => ({
    command: 'bash',
    args: ['-ec', script],
    group: true,
    cwd: project.path,
    env,
  })
  const run = (script: string) => StartedProcess.run(inShell(script))
  const processes: StartedProcess[] = []
  async function launch(script: string, readyText: string) {
    const started = await StartedProcess.start({ ...inShell(script), readyText })
    processes.push(started)
    return started
  }

  async function startService(script: string) {
    const service = await launch(script, '"listening"')
    const logged = (message: string) =>
      (service.output.match(/^\{.*\}$/gm) ?? [])
        .map((line) => JSON.parse(line))
        .filter((line) => line.message === message)
    const times = (message: string) => logged(message).map(({ time }) => Date.parse(time))
    const [{ url }] = logged('listening')
    return Object.assign(service, {
      url: url as string,
      get: async (path: string) => (await fetch(url + path)).json(),
      /** The periods in which the leader-only job ran. */
      terms: () =>
        times('started leading').map((from, index) => ({
          from,
          to: times('stopped leading')[index] ?? Infinity,
        })),
    })
  }

  const running = new Map<string, StartedProcess>()
  return {
    project,
    readme: { setUp, firstDeploy, deploy },
    run,
    as: (user: string, command: string) => run(`. "$CLUSTER/${user}/env"\n${command}`),
    startService,
    startInstance: () => startService(start.replace(' node ', ' exec node ')),
    /** The default ports are free on loopback addresses of our own. */
    init() {
      const network = `127.${randomInt(1, 255)}.${randomInt(255)}`
      const hosts = members.map((name, index) => `${name}=${network}.${index + 1}`)
      mkdirSync(cluster)
      return run(`cd "$CLUSTER"; metastore init ${hosts.join(' ')} --backup-url backups`)
    },
    startMembers: (...names: string[]) =>
      Promise.all(
        names.map(async (name) => {
          const script = `exec metastore --config-file "$CLUSTER/${name}/metastore.yaml"`
          running.set(name, await launch(script, 'ready to serve client requests'))
        }),
      ),
    stopMembers: (...names: string[]) => Promise.all(names.map((name) => running.get(name).stop())),
    memberLogs: () => [...running.values()].map(({ output }) => output).join(''),
    loseData() {
      for (const name of members) rmSync(join(cluster, name, 'data'), { recursive: true })
    },
    async remove() {
      await Promise.all(processes.map((each) => each.kill()))
      await project.remove()
    },
  }
}
