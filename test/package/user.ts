import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'

export const projectRoot = join(import.meta.dirname, '..', '..')

/** Returns the `bin` folder of `node`, `bun` or `deno`. */
export function runtimeBin(name: string): string {
  const bin = join(projectRoot, '.runtimes', name, 'bin')
  if (!existsSync(bin)) throw new Error(`${bin} is missing: run .ci/install-runtimes package`)
  return bin
}

/** Returns a user's shell environment, without the variables added by `npm run` or Vitest. */
export function userEnvironment(): Record<string, string | undefined> {
  const added = /^(npm_(?!config_(registry|cafile)$)|VITEST|NODE_ENV$|INIT_CWD$|CI$)/
  const variables = Object.entries(process.env).filter(([name]) => !added.test(name))
  const path = (process.env.PATH ?? '').split(delimiter).filter((dir) => !/node_modules/.test(dir))
  return {
    ...Object.fromEntries(variables),
    PATH: path.join(delimiter),
    NO_COLOR: '1',
  }
}
