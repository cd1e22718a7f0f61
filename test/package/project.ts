import { execFile } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { nodeVersions, userEnvironment } from './user.js'

export type Project = Awaited<ReturnType<typeof emptyProject>>

/** A user's empty project, outside the checkout. */
export async function emptyProject(
  variables: (path: string) => Record<string, string> = () => ({}),
) {
  const folder = await temporaryFolder('project')
  writeFileSync(join(folder.path, 'package.json'), '{ "private": true }')
  const runOn = (nodeVersion: string, command: string, ...args: string[]) => {
    const env = { ...userEnvironment(nodeVersion), ...variables(folder.path) }
    return new Promise<string>((resolve, reject) => {
      execFile(command, args, { cwd: folder.path, env }, (error, stdout, stderr) => {
        if (error === null) resolve(stdout + stderr)
        else reject(new Error(`${error.message}\n${stdout}`))
      }).stdin?.end()
    })
  }
  return {
    ...folder,
    /** Returns the command's output. Rejects if the command fails. */
    runOn,
    run: (command: string, ...args: string[]) => runOn('24', command, ...args),
    /** Copies a fixture folder from this directory into the project. */
    add: (fixture: string, to = '') =>
      cpSync(join(import.meta.dirname, fixture), join(folder.path, to), { recursive: true }),
  }
}

/** Starts the installed command through its shebang, as a shell does. */
export async function startCommand(project: Project, command: string, nodeVersion = '24') {
  const url = `http://127.0.0.1:${await freePort()}`
  const server = await StartedProcess.start({
    command,
    args: ['--listen-client-urls', url, '--data-dir', `data-${nodeVersion}`],
    cwd: project.path,
    env: userEnvironment(nodeVersion),
    readyText: 'ready to serve client requests',
  })
  return Object.assign(server, { url })
}

export async function expectServesOnEveryNode(project: Project, command: string): Promise<void> {
  for (const version of nodeVersions) {
    await using server = await startCommand(project, command, version)
    const etcdctl = (...args: string[]) =>
      project.run('etcdctl', '--endpoints', server.url, ...args)
    expect(await etcdctl('put', 'node', version)).toBe('OK\n')
    expect(await etcdctl('get', 'node')).toBe(`node\n${version}\n`)
    // These load libraries and files on first use.
    expect(await (await fetch(`${server.url}/metrics`)).text()).toContain(
      'etcd_server_has_leader 1',
    )
    expect(await (await fetch(server.url)).text()).toContain('<title>')
    expect(await server.stop()).toEqual({ code: 0, signal: null })
    expect(server.output).not.toMatch(/Warning:/)
  }
}
