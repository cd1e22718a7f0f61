import { randomInt } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { entryPoint } from '../../support/member-process.js'
import { runLine } from '../../support/run-command.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { Etcdctl } from './etcdctl.js'

const patience = { timeout: 60_000, interval: 100 }

/** Members that run from the folders of `init` and `cert member`, each on its own loopback address. */
async function createSite() {
  const folder = await temporaryFolder('moved')
  const pathOf = (name: string) => join(folder.path, name)
  const [network, port] = [`127.${randomInt(1, 255)}.${randomInt(1, 255)}`, await freePort()]
  const [cacert, cert, key] = ['ca.crt', 'root.crt', 'root.key'].map((name) =>
    pathOf(`admin/${name}`),
  )
  const tls = [`--cacert=${cacert}`, `--cert=${cert}`, `--key=${key}`]
  const hosts = new Map<string, string>()
  const running = new Map<string, StartedProcess>()
  const urlOf = (name: string) => `https://${hosts.get(name)}:${port}`
  const run = async (line: string) => {
    const { code, out, err } = await runLine(line, {})
    expect(code, err).toBe(0)
    return out
  }
  let lastHost = 0
  return {
    pathOf,
    etcdctl: (name: string, ...args: string[]) => new Etcdctl(urlOf(name), tls).run(args),
    admin: (line: string) => run(`${line} --endpoints=${urlOf('a')} ${tls.join(' ')}`),
    /** Writes a member's folder for an unused address. */
    issue(command: string, name: string) {
      hosts.set(name, `${network}.${++lastHost}`)
      return run(`${command} ${name}=${hosts.get(name)}:${port} --dir ${folder.path}`)
    },
    async start(name: string, ...flags: string[]) {
      const args = [entryPoint, '--config-file', pathOf(`${name}/metastore.yaml`), ...flags]
      const member = await StartedProcess.start({ command: process.execPath, args, readyText: '' })
      running.set(name, member)
      const isReady = () =>
        fetch(`http://${hosts.get(name)}:${port + 2}/readyz`).then(
          ({ ok }) => ok,
          () => false,
        )
      await expect.poll(async () => (await isReady()) || member.output, patience).toBe(true)
    },
    async lose(name: string, path: string) {
      await running.get(name).kill()
      rmSync(pathOf(path), { recursive: true })
    },
    async [Symbol.asyncDispose]() {
      for (const member of running.values()) await member.kill()
      await folder[Symbol.asyncDispose]()
    },
  }
}

test('a cluster from init grows, moves and loses its volumes, with no file edited', async () => {
  await using site = await createSite()
  const names = ['a', 'b', 'c']
  const written: string[] = []
  const write = async (name: string, value: string) => {
    expect(await site.etcdctl(name, 'put', `k${written.length}`, value)).toBe('OK\n')
    written.push(`k${written.length}\n${value}\n`)
  }
  const expectEveryKey = async (name: string) =>
    expect(await site.etcdctl(name, 'get', 'k', '--prefix')).toBe(written.join(''))

  await site.issue(`init --backup-url ${site.pathOf('backups')}`, 'a')
  await site.start('a')
  await write('a', 'alone')
  for (const name of ['b', 'c']) {
    const advice = await site.issue('cert member', name)
    await site.admin(/metastore (member add .*)/.exec(advice)[1])
    await site.start(name)
    await write(name, 'added')
  }

  const issued = new Map<string, Buffer>()
  for (const name of names) {
    await site.lose(name, name)
    await site.issue('cert member', name)
    const path = site.pathOf(`${name}/metastore.yaml`)
    issued.set(path, readFileSync(path))
    await site.start(name, '--replace', name)
    await write(name, 'moved')
  }

  // Nobody has copied the updated member lists to the machines.
  for (const [path, contents] of issued) writeFileSync(path, contents)
  // a moved first, so no peer in its file is still there. The flag only shortens a wait of 30 s.
  await site.lose('a', 'a/data')
  await site.start('a', '--auto-replace-after=1ms')
  await expectEveryKey('a')
  await write('a', 'replaced')

  await expect
    .poll(() => site.admin('status'), patience)
    .toContain(`up to date, revision ${written.length + 1}`)
  await Promise.all(names.map((name) => site.lose(name, `${name}/data`)))
  await Promise.all(names.map((name) => site.start(name)))
  await write('b', 'restored')
  for (const name of names) await expectEveryKey(name)
}, 240_000)
