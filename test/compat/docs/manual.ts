import { mkdir, readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'

export const projectRoot = join(import.meta.dirname, '..', '..', '..')

export async function codeBlocks(page: string) {
  const text = await readFile(join(projectRoot, page), 'utf8')
  return [...text.matchAll(/^```(\w+)\n(.*?)^```/gms)].map(([, language, code]) => ({
    language,
    code,
  }))
}

/** Stands in for `npm install` in a user's project. `test/package` checks the real installs. */
export async function linkPackage(project: string): Promise<void> {
  const modules = join(project, 'node_modules')
  await mkdir(join(modules, '.bin'), { recursive: true })
  await symlink(projectRoot, join(modules, 'metastore-server'))
  await symlink(join(projectRoot, 'dist', 'main.js'), join(modules, '.bin', 'metastore'))
  for (const name of ['vitest', 'valibot', '.bin/esbuild']) {
    await symlink(join(projectRoot, 'node_modules', name), join(modules, name))
  }
}
