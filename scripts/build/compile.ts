import { chmodSync, writeFileSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import {
  build,
  type InputOptions,
  type OutputChunk,
  type OutputOptions,
  type Plugin,
} from 'rolldown'
import { commandEntry, libraryEntries, output, root, workerEntries } from './entries.js'

/**
 * These patch the environment before libraries and Node's network modules load. Each stays a
 * separate file, because a merged chunk loads all of its libraries first.
 */
const preludes = ['base/time/timers', 'base/runtime/missing-globals']

/**
 * Rolldown exports a namespace such as `messages` through a getter. Vitest evaluates a linked package itself, and sees only
 * the CommonJS exports that are assigned.
 */
const assignNamespaceExports: Plugin = {
  name: 'assign-namespace-exports',
  renderChunk: (code, { isEntry }) => {
    const getter =
      /Object\.defineProperty\(exports, "(\w+)", \{[^}]*return (\w+_exports);\s*\}\s*\}\);/g
    return isEntry ? code.replace(getter, 'exports.$1 = $2;') : null
  },
}

/**
 * One character beyond Latin-1 makes V8 keep a whole file at two bytes per character, and ASCII decodes fastest. Editors
 * take the doc comments from the type declarations. Names and layout stay, for readable stack traces.
 */
const compactText: OutputOptions = { charset: 'ascii', comments: { jsdoc: false } }

/** Compiles `src` to `dist`. Libraries are never inlined: they load from `node_modules`. */
export async function compile(): Promise<void> {
  await Promise.all([compileForNode(), compileForBundlers()])
}

/**
 * CommonJS, because Jest cannot load ES modules without a flag. `import` reaches the same code through a wrapper, so both
 * return the same classes. Modules are merged into a few shared chunks, which load faster than hundreds of files.
 */
async function compileForNode(): Promise<void> {
  const { output: files } = await build({
    ...inputOptions([commandEntry, ...workerEntries, ...libraryEntries, ...preludes]),
    plugins: [assignNamespaceExports],
    output: {
      ...compactText,
      dir: output,
      format: 'cjs',
      exports: 'named',
      chunkFileNames: 'chunks/[name].js',
      // Jest supports only `require()`.
      dynamicImportInCjs: false,
      strict: true,
    },
  })
  writeFileSync(join(output, 'package.json'), '{ "type": "commonjs" }\n')
  chmodSync(join(output, `${commandEntry}.js`), 0o755)
  for (const file of files) {
    if (file.type === 'chunk' && file.isEntry && libraryEntries.includes(file.name))
      writeWrapper(file)
  }
}

function writeWrapper({ name, exports }: OutputChunk): void {
  const named = exports.filter((each) => each !== 'default')
  const lines = [`import entry from './${name}.js'`]
  if (named.length > 0) lines.push(`export const { ${named.join(', ')} } = entry`)
  if (exports.includes('default')) lines.push('export default entry.default')
  writeFileSync(join(output, `${name}.mjs`), `${lines.join('\n')}\n`)
}

/**
 * ES modules for the `module` export condition, which only bundlers use. They can drop the server from a program that only
 * connects, and esbuild cannot put CommonJS that requires Node's modules into an ES module bundle.
 */
async function compileForBundlers(): Promise<void> {
  const dir = join(output, 'esm')
  await build({
    ...inputOptions(['index', 'client']),
    output: {
      ...compactText,
      dir,
      format: 'esm',
      preserveModules: true,
      preserveModulesRoot: join(root, 'src'),
    },
  })
  const manifest = { type: 'module', sideEffects: preludes.map((name) => `./${name}.js`) }
  writeFileSync(join(dir, 'package.json'), `${JSON.stringify(manifest)}\n`)
}

function inputOptions(entries: readonly string[]): InputOptions {
  return {
    cwd: root,
    input: Object.fromEntries(entries.map((name) => [name, join(root, 'src', `${name}.ts`)])),
    platform: 'node',
    external: isLibrary,
    // Compiles `using` away. Bun 1.3 cannot load it from CommonJS, and a bundler's parser may lack it.
    transform: { target: 'es2025' },
    // A slow build on a busy machine is not worth a warning.
    checks: { bundlerTimings: false },
  }
}

/** The compiler's own helpers are inlined, because they are no dependency. */
function isLibrary(specifier: string): boolean {
  if (specifier.includes('@oxc-project/runtime')) return false
  return !specifier.startsWith('.') && !isAbsolute(specifier)
}
