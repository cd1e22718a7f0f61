import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

export const projectRoot = join(import.meta.dirname, '..', '..')

export const nodeVersions = ['20', '22', '24', '26']

/** The folder with the programs of a runtime that `.ci/install-runtimes` installed: `node-24`, `bun` or `deno`. */
export function runtimeBin(name: string): string {
  const bin = join(projectRoot, '.runtimes', name, 'bin')
  if (!existsSync(bin)) throw new Error(`${bin} is missing: run .ci/install-runtimes`)
  return bin
}

/** The environment of a user's shell with this Node: nothing that `npm run` or Vitest added. */
export function userEnvironment(nodeVersion = '24'): Record<string, string | undefined> {
  const added = /^(npm_(?!config_(registry|cafile)$)|VITEST|NODE_ENV$|INIT_CWD$|CI$)/
  const variables = Object.entries(process.env).filter(([name]) => !added.test(name))
  const path = (process.env.PATH ?? '').split(delimiter).filter((dir) => !/node_modules/.test(dir))
  return {
    ...Object.fromEntries(variables),
    PATH: [runtimeBin(`node-${nodeVersion}`), ...path].join(delimiter),
    NO_COLOR: '1',
  }
}
