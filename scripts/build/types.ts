import { execFileSync } from 'node:child_process'
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { libraryEntries, output, root } from './entries.js'

/** Emits into `dist` the type declarations reachable from the library entries. */
export function declareTypes(): void {
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  execFileSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], {
    cwd: root,
    stdio: 'inherit',
  })
  const needed = new Set(libraryEntries.map((name) => join(output, `${name}.d.ts`)))
  for (const path of needed) for (const imported of importsOf(path)) needed.add(imported)
  for (const file of readdirSync(output, { recursive: true, encoding: 'utf8' })) {
    const path = join(output, file)
    if (path.endsWith('.d.ts') && !needed.has(path)) rmSync(path)
  }
  for (const name of libraryEntries) declareModule(name)
}

function importsOf(path: string): string[] {
  const specifiers = readFileSync(path, 'utf8').matchAll(
    /\b(?:from |import |import\()['"](\.[^'"]+)['"]/g,
  )
  return [...specifiers].map(([, file = '']) => join(dirname(path), file.replace(/\.js$/, '.d.ts')))
}

/**
 * Writes the declarations of an entry's ES module wrapper, which re-export those of the CommonJS
 * file.
 */
function declareModule(name: string): void {
  const declared = readFileSync(join(output, `${name}.d.ts`), 'utf8')
  const lines = [`export * from './${name}.js'`]
  // A module augmentation applies only to the declaring file's module format, so repeat it for ESM.
  lines.push(...(declared.match(/^declare module .*?^\}/gms) ?? []))
  if (/^export (default|\{.*\bas default\b)/m.test(declared))
    lines.push(
      `import entry from './${name}.js'`,
      'declare const main: typeof entry.default',
      'export default main',
    )
  writeFileSync(join(output, `${name}.d.mts`), `${lines.join('\n')}\n`)
}
