import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { TestProject } from 'vitest/node'
import { projectRoot, userEnvironment } from './user.js'

declare module 'vitest' {
  export interface ProvidedContext {
    tarball: string
    gitUrl: string
    /** The `node_modules` folder for `tools/package.json`. */
    tools: string
  }
}

/** Packs the working tree, commits it to a scratch repository, and installs the package managers. */
export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'metastore-package-'))
  const packed = run(projectRoot, 'npm', 'pack', '--silent', '--pack-destination', folder)
  project.provide('tarball', join(folder, packed.trim()))

  const repository = join(folder, 'metastore.git')
  const files = run(projectRoot, 'git', 'ls-files', '-z', '-co', '--exclude-standard').split('\0')
  for (const file of files.filter((name) => name !== '' && existsSync(join(projectRoot, name)))) {
    cpSync(join(projectRoot, file), join(repository, file))
  }
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com']
  run(repository, 'git', 'init', '--quiet', '--initial-branch=main')
  run(repository, 'git', 'add', '--all')
  run(repository, 'git', ...author, 'commit', '--quiet', '--message=Snapshot')
  project.provide('gitUrl', `git+${pathToFileURL(repository)}`)

  const tools = join(folder, 'tools')
  cpSync(join(import.meta.dirname, 'tools'), tools, { recursive: true })
  run(tools, 'npm', 'install', '--silent', '--no-audit', '--prefer-offline')
  project.provide('tools', join(tools, 'node_modules'))
  return () => rmSync(folder, { recursive: true, force: true })
}

function run(cwd: string, command: string, ...args: string[]): string {
  return execFileSync(command, args, { cwd, env: userEnvironment(), encoding: 'utf8' })
}
