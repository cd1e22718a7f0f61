import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

export const projectRoot = join(import.meta.dirname, '..', '..')

export const nodeVersions = ['20', '22.11', '22', '24', '26']

/**
 * Returns the `bin` folder of a runtime installed by `.ci/install-runtimes`, such as `node-24`,
 * `bun` or `deno`.
 */
export function runtimeBin(name: string): string {
  const bin = join(projectRoot, '.runtimes', name, 'bin')
  if (!existsSync(bin)) throw new Error(`${bin} is missing: run .ci/install-runtimes`)
  return bin
}

/**
 * Returns a user's shell environment for this Node version, without the variables added by `npm
 * run` or Vitest.
 */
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
