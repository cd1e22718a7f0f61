import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { StartedProcess } from '../../support/started-process.js'
import { type Access, leaseTtlSeconds, type StartBystander } from './bystander.js'

export function etcdctlFlags(access: Access): string[] {
  return [
    `--endpoints=${access.urls.join(',')}`,
    `--cacert=${access.ca}`,
    `--cert=${access.cert}`,
    `--key=${access.key}`,
    // The defaults are too short for a busy machine.
    '--dial-timeout=20s',
    '--command-timeout=20s',
  ]
}

/** etcdctl, and with it etcd's Go client. Each request is a new process with new connections. */
export const startEtcdctl: StartBystander = async (access, key, { onEvent, onFailure }) => {
  const flags = etcdctlFlags(access)
  const run = (...words: string[]) => promisify(execFile)('etcdctl', [...flags, ...words])
  const start = (readyText: string, ...words: string[]) =>
    StartedProcess.start({ command: 'etcdctl', args: [...flags, ...words], readyText })
  // A watch prints nothing but events, so it starts with an old one.
  const watch = () => start('PUT', 'watch', key, '--rev=1')

  const [, lease] = (await run('lease', 'grant', `${leaseTtlSeconds}`)).stdout.split(' ')
  const keeper = await start('keepalived', 'lease', 'keep-alive', lease)
  await run('put', key, 'first')
  const watcher = await watch()
  for (const each of [keeper, watcher])
    void each.ended.then(({ signal }) => signal ?? onFailure(`exited: ${each.output.slice(-300)}`))
  let seen = 0
  const reader = setInterval(() => {
    const values = watcher.output.match(/^\d+(?=\n)/gm) ?? []
    for (; seen < values.length; seen++) onEvent(values[seen])
  }, 100)
  return {
    put: (value) => run('put', key, value, `--lease=${lease}`).then(() => undefined),
    openWatch: async () => (await watch()).kill(),
    async [Symbol.asyncDispose]() {
      clearInterval(reader)
      await Promise.all([keeper.kill(), watcher.kill()])
    },
  }
}
