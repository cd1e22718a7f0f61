import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs'
import { basename, join, relative, resolve } from 'node:path'

/** The C and C++ runtimes, which the official builds of Node also take from the system. */
const systemLibrary =
  /^\/(usr\/lib\/(dyld|.*\.dylib)$|System\/)|(^|\/)(ld|linux|lib(c|m|dl|rt|pthread|atomic|gcc_s|stdc\+\+))[.-][^/]*$/

const prefix = resolve(process.execPath, '../..')
const advice = 'run the build with a Node from nodejs.org'

/**
 * Copies the running Node with its license, and for a conda-forge build, its shared libraries.
 * @throws Error if the copy would need a library that other machines may lack
 */
export function copyRuntime(target: string): void {
  const node = join(target, 'bin', 'node')
  const isConda = existsSync(join(prefix, 'conda-meta'))
  const libraries = librariesOf(process.execPath)
  const own = libraries.filter((path) => isConda && path.startsWith(`${prefix}/lib/`))
  const foreign = libraries.find((path) => !own.includes(path) && !systemLibrary.test(path))
  if (foreign !== undefined) throw new Error(`${process.execPath} needs ${foreign}: ${advice}`)

  cpSync(process.execPath, node)
  if (!isConda) {
    copyLicense(
      ['LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/node/LICENSE'].map((path) =>
        join(prefix, path),
      ),
      join(target, 'LICENSE'),
    )
    return
  }
  // Such a build looks for its libraries in `../lib`.
  for (const path of own) cpSync(realpathSync(path), join(target, 'lib', basename(path)))
  copyCondaLicenses([process.execPath, ...own], join(target, 'licenses'))
}

function librariesOf(node: string): string[] {
  const code = 'JSON.stringify(process.report.getReport().sharedObjects)'
  const paths: string[] = JSON.parse(execFileSync(node, ['-p', code], { env: {} }).toString())
  return paths.map((path) => resolve(path)).filter((path) => path !== node)
}

/** Conda keeps license texts in its package cache, not in the environment. */
function copyCondaLicenses(copied: string[], target: string): void {
  const records = readdirSync(join(prefix, 'conda-meta')).filter((name) => name.endsWith('.json'))
  for (const record of records) {
    const { name, files, link, license } = JSON.parse(
      readFileSync(join(prefix, 'conda-meta', record), 'utf8'),
    )
    if (!copied.some((path) => files.includes(relative(prefix, path)))) continue
    // SQLite is in the public domain.
    if (license === 'blessing') continue
    const installed = files.filter((file: string) => /^share\/licenses\//.test(file))
    const candidates = [
      join(link?.source ?? prefix, 'info', 'licenses'),
      ...installed.map((file: string) => resolve(prefix, file, '..')),
    ]
    copyLicense(candidates, join(target, name))
  }
}

function copyLicense(candidates: string[], target: string): void {
  const source = candidates.find((path) => existsSync(path))
  if (source === undefined) throw new Error(`the license ${candidates[0]} is missing: ${advice}`)
  cpSync(source, target, { recursive: true, dereference: true })
}
