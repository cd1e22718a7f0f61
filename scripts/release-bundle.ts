// Usage: npm run build:archive [-- FOLDER]
// Writes a release bundle that runs without an installed Node, and its SHA-256, to `release/` or FOLDER.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import { join, resolve } from 'node:path'
import { root } from './build/entries.js'
import { copyDependencies, licenseIndex } from './release-bundle/dependencies.js'
import { copyRuntime } from './release-bundle/runtime.js'

const { version } = JSON.parse(fs.readFileSync(join(root, 'package.json'), 'utf8'))
const name = `metastore-${version}-${process.platform}-${process.arch}`
const tarball = `${name}.tar.gz`

function copyPackage(target: string): void {
  const args = ['pack', '--dry-run', '--json', '--ignore-scripts', '--silent']
  const listing = execFileSync('npm', args, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 })
  const [packed] = Object.values<{ files: { path: string }[] }>(JSON.parse(listing))
  if (packed === undefined) throw new Error('npm pack listed no package')
  for (const { path } of packed.files) fs.cpSync(join(root, path), join(target, path))
  fs.cpSync(join(root, 'deploy/launcher.sh'), join(target, 'bin/metastore'))
  fs.chmodSync(join(target, 'bin/metastore'), 0o755)
}

/** Owners and modes must not depend on who built the release bundle, because tar restores them for root. */
function compress(staging: string): void {
  execFileSync('chmod', ['-R', 'u+w,go-w,a+rX', name], { cwd: staging })
  const isGnu = execFileSync('tar', ['--version'], { encoding: 'utf8' }).includes('GNU')
  const owner = isGnu ? ['--owner=0', '--group=0'] : ['--uid=0', '--gid=0']
  execFileSync('tar', ['-czf', tarball, '--numeric-owner', ...owner, name], {
    cwd: staging,
    // Keeps macOS from adding `._` files.
    env: { ...process.env, COPYFILE_DISABLE: '1' },
  })
}

function buildBundle(folder: string): void {
  if (process.platform === 'win32') throw new Error('Windows is not supported: install with npm')
  fs.mkdirSync(folder, { recursive: true })
  const staging = fs.mkdtempSync(join(folder, '.staging-'))
  try {
    const target = join(staging, name)
    copyRuntime(join(target, 'runtime'))
    copyPackage(target)
    fs.writeFileSync(join(target, 'THIRD-PARTY.md'), licenseIndex(copyDependencies(target)))
    compress(staging)
    const hash = createHash('sha256').update(fs.readFileSync(join(staging, tarball)))
    fs.renameSync(join(staging, tarball), join(folder, tarball))
    fs.writeFileSync(join(folder, `${tarball}.sha256`), `${hash.digest('hex')}  ${tarball}\n`)
    console.log(join(folder, tarball))
  } finally {
    fs.rmSync(staging, { recursive: true })
  }
}

try {
  buildBundle(resolve(process.argv[2] ?? join(root, 'release')))
} catch (error) {
  console.error(`cannot build the release bundle: ${(error as Error).message}`)
  process.exitCode = 1
}
