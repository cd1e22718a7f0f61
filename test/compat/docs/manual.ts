import { mkdir, readFile, symlink } from 'node:fs/promises'
import { join } from 'node:path'

export const projectRoot = join(import.meta.dirname, '..', '..', '..')

const blockPattern = /^```(\w+)\n(.*?)^```(?:\n+<!-- expect:(.*?)-->(?:\n+```text\n(.*?)^```)?)?/gms

/**
 * `outputs` holds the quotes of an `<!-- expect: … -->` comment after the block.
 * A `text` block right after that comment is sample output, and must contain one of them.
 */
export async function codeBlocks(page: string) {
  const text = await readFile(join(projectRoot, page), 'utf8')
  return [...text.matchAll(blockPattern)].map(([, language, code, comment = '', sample]) => {
    const outputs = [...comment.matchAll(/`(.+?)`/g)].map(([, quote]) => quote)
    if (sample !== undefined && !outputs.some((quote) => sample.includes(quote))) {
      throw new Error(`${page}: this sample output contains nothing that is expected:\n${sample}`)
    }
    return { language, code, outputs }
  })
}

/** Pairs a shell block's commands with its outputs, if any. A command that writes to a file has none. */
export function shellCommands(code: string, outputs: readonly string[]) {
  const commands: string[] = code.match(/.*<<'(\w+)'\n[\s\S]*?\n\1$|.+/gm) ?? []
  const prints = (command: string) => !/^cat > | > \S+$/.test(command)
  if (outputs.length > 0 && outputs.length !== commands.filter(prints).length) {
    throw new Error(`quote one output for each command of this block:\n${code}`)
  }
  const remaining = [...outputs]
  return commands.map((command) => ({
    command,
    expected: prints(command) ? remaining.shift() : '',
  }))
}

/** Stands in for `npm install` in a user's project. `test/package` checks the real installs. */
export async function linkPackage(project: string): Promise<void> {
  const modules = join(project, 'node_modules')
  await mkdir(join(modules, '.bin'), { recursive: true })
  await symlink(projectRoot, join(modules, 'metastore-server'))
  await symlink(join(projectRoot, 'dist', 'main.js'), join(modules, '.bin', 'metastore'))
  for (const name of ['vitest', 'valibot', 'etcd3', '@grpc', '.bin/esbuild']) {
    await symlink(join(projectRoot, 'node_modules', name), join(modules, name))
  }
}
