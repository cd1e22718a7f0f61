import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { projectRoot, userEnvironment } from './user.js'

/** Packs the working tree into `folder`, and returns the tarball's path. */
export function pack(folder: string): string {
  const name = run(projectRoot, 'npm', 'pack', '--silent', '--pack-destination', folder)
  return join(folder, name.trim())
}

/** Commits the working tree to a new repository in `folder`, and returns its URL. */
export function commitWorkingTree(folder: string): string {
  const repository = join(folder, 'metastore.git')
  const files = run(projectRoot, 'git', 'ls-files', '-z', '-co', '--exclude-standard').split('\0')
  for (const file of files.filter((name) => name !== '' && existsSync(join(projectRoot, name)))) {
    cpSync(join(projectRoot, file), join(repository, file))
  }
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  run(repository, 'git', 'init', '--quiet', '--initial-branch=main')
  run(repository, 'git', 'add', '--all')
  run(repository, 'git', ...author, 'commit', '--quiet', '--message=Snapshot')
  return `git+${pathToFileURL(repository)}`
}

/** Installs `tools/package.json` in a new folder in `folder`, and returns its `node_modules`. */
export function installTools(folder: string): string {
  const tools = mkdtempSync(join(folder, 'tools-'))
  cpSync(join(import.meta.dirname, 'tools'), tools, { recursive: true })
  run(tools, 'npm', 'install', '--silent', '--no-audit', '--prefer-offline')
  return join(tools, 'node_modules')
}

function run(cwd: string, command: string, ...args: string[]): string {
  return execFileSync(command, args, { cwd, env: userEnvironment(), encoding: 'utf8' })
}
