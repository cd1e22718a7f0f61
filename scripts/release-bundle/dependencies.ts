import { cpSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { root } from '../build/entries.js'

/** A package's entry in package-lock.json. */
interface Locked {
  readonly version: string
  readonly license?: string
  readonly optional?: boolean
  readonly dependencies?: Record<string, string>
  readonly optionalDependencies?: Record<string, string>
  readonly peerDependencies?: Record<string, string>
  readonly peerDependenciesMeta?: Record<string, { readonly optional?: boolean }>
}

/** Packages by their path from the project root. */
type Packages = Map<string, Locked>

const readJson = (path: string) => JSON.parse(readFileSync(join(root, path), 'utf8'))

/** Copies the production dependencies from the checkout, so that no network is needed. */
export function copyDependencies(target: string): Packages {
  const packages = productionPackages()
  for (const path of packages.keys()) {
    const source = join(root, path)
    const filter = (file: string) => isNeeded(relative(source, file))
    cpSync(source, join(target, path), { recursive: true, dereference: true, filter })
  }
  return packages
}

/** `npm ls --omit=dev` would add development tools that are also optional peers, such as TypeScript. */
function productionPackages(): Packages {
  const lock: Record<string, Locked> = readJson('package-lock.json').packages
  const locate = (name: string, from: string): [string, Locked] => {
    const path = join(from, 'node_modules', name)
    if (lock[path] !== undefined) return [path, lock[path]]
    if (from === '.') throw new Error(`${name} is not in package-lock.json: run "npm install"`)
    return locate(name, dirname(from))
  }
  const own = readJson('package.json')
  // Nobody can add an optional peer to a release bundle, so it comes with S3 support.
  delete own.peerDependenciesMeta['@aws-sdk/client-s3']
  const packages: Packages = new Map([['.', own]])
  // The loop also visits the entries that it adds.
  for (const [from, dependent] of packages) {
    for (const name of requiredBy(dependent)) {
      const [path, locked] = locate(name, from)
      const manifest = join(path, 'package.json')
      const installed = existsSync(join(root, manifest)) ? readJson(manifest).version : undefined
      if (installed === locked.version) packages.set(path, locked)
      else if (installed !== undefined || !locked.optional) {
        throw new Error(`${name} ${locked.version} is not installed: run "npm ci"`)
      }
    }
  }
  packages.delete('.')
  return packages
}

function requiredBy(dependent: Locked): string[] {
  const peers = Object.keys(dependent.peerDependencies ?? {}).filter(
    (name) => !dependent.peerDependenciesMeta?.[name]?.optional,
  )
  const others = Object.keys({ ...dependent.dependencies, ...dependent.optionalDependencies })
  return [...others, ...peers].filter((name) => !name.startsWith('@types/'))
}

const report = process.report.getReport() as { header: { glibcVersionRuntime?: string } }

/** Leaves out nested packages, which are copied separately, and binaries for other platforms. */
function isNeeded(path: string): boolean {
  const [first, tuple] = path.split('/')
  if (first === 'node_modules') return false
  if (first !== 'prebuilds' || tuple === undefined) return true
  // For example `linux-x64` or `darwin-x64+arm64`.
  const [platform, ...architectures] = tuple.split(/[-+]/)
  if (platform !== process.platform || !architectures.includes(process.arch)) return false
  const tags = basename(path).split('.')
  return !tags.includes('bare') && !(tags.includes('musl') && report.header.glibcVersionRuntime)
}

/** Returns a page that says where the license of each bundled work is. */
export function licenseIndex(packages: Packages): string {
  const rows = [...packages].map(([path, { version, license = 'See the text' }]) => {
    const texts = readdirSync(join(root, path), { recursive: true, encoding: 'utf8' })
      .filter((file) => isNeeded(file) && /^(licen[sc]e|copying|notice)/i.test(basename(file)))
      .map((file) => `\`${file}\``)
    const where = texts.join(', ') || 'None: see its README and source headers'
    return `| \`${path}\` | ${version} | ${license} | ${where} |`
  })
  return [
    '# Third-party software',
    '',
    `The licenses of Node.js ${process.version} and its libraries are in \`runtime/\`, and those of the web UI in \`dist/ui/licenses.md\`.`,
    'The text of Apache-2.0 is in `LICENSE`.',
    '',
    '| Package | Version | License | License files in the package |',
    '| --- | --- | --- | --- |',
    ...rows.sort(),
    '',
  ].join('\n')
}
