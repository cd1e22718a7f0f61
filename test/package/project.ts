import { execFile } from 'node:child_process'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect } from 'vitest'
import { freePort } from '../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../support/started-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { userEnvironment } from './user.js'

export type Project = Awaited<ReturnType<typeof emptyProject>>

/** A user's empty project, outside the checkout. */
export async function emptyProject(
  variables: (path: string) => Record<string, string> = () => ({}),
) {
  const folder = await temporaryFolder('project')
  writeFileSync(join(folder.path, 'package.json'), '{ "private": true }')
  const run = (command: string, ...args: string[]) => {
    const env = { ...userEnvironment(), ...variables(folder.path) }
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
    run,
    /** Copies a fixture folder from this directory into the project. */
    add: (fixture: string, to = '') =>
      cpSync(join(import.meta.dirname, fixture), join(folder.path, to), { recursive: true }),
  }
}

/** Starts the installed command through its shebang, as a shell does. */
export async function startCommand(project: Project, command: string) {
  const url = `http://127.0.0.1:${await freePort()}`
  const server = await StartedProcess.start({
    command,
    args: ['--listen-client-urls', url, '--data-dir', 'data'],
    cwd: project.path,
    env: userEnvironment(),
    readyText: 'ready to serve client requests',
  })
  return Object.assign(server, { url })
}

export async function expectServes(project: Project, command: string): Promise<void> {
  await using server = await startCommand(project, command)
  const etcdctl = (...args: string[]) => project.run('etcdctl', '--endpoints', server.url, ...args)
  expect(await etcdctl('put', 'greeting', 'hello')).toBe('OK\n')
  expect(await etcdctl('get', 'greeting')).toBe('greeting\nhello\n')
  // These load libraries and files on first use.
  expect(await (await fetch(`${server.url}/metrics`)).text()).toContain('etcd_server_has_leader 1')
  expect(await (await fetch(server.url)).text()).toContain('<title>')
  expect(await server.stop()).toEqual({ code: 0, signal: null })
  expect(server.output).not.toMatch(/Warning:/)
}
