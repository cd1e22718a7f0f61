import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { atExit } from '../support/at-exit.js'

export interface DeployedLaunch {
  readonly nodeFlags: readonly string[]
  readonly environment: Readonly<Record<string, string>>
}

/** The second is where releases before 0.6.0 have their only unit. */
const units = ['deploy/systemd/metastore.service', 'deploy/metastore.service']

/**
 * Returns what a member gets from the bundle's launcher and the systemd unit of the checkout at
 * `root`. An early release that lacks one of these files gets nothing from it.
 */
export function deployedLaunch(root: string): DeployedLaunch {
  const unit = units.map((path) => join(root, path)).find((path) => fs.existsSync(path))
  const environment = unit === undefined ? {} : unitEnvironment(unit)
  const launcher = join(root, 'deploy/launcher.sh')
  return fs.existsSync(launcher) ? launchBy(launcher, environment) : { nodeFlags: [], environment }
}

/**
 * Returns a unit's variables with an empty home directory. A temporary folder stands in for its
 * `CacheDirectory=`, which all starts share.
 */
export function serviceEnvironment(unit: DeployedLaunch['environment']): Record<string, string> {
  const root = fs.mkdtempSync(join(tmpdir(), 'metastore-service-'))
  atExit(() => fs.rmSync(root, { recursive: true, force: true }))
  const [home, caches] = [join(root, 'home'), join(root, 'cache')]
  fs.mkdirSync(home)
  fs.mkdirSync(join(caches, 'metastore'), { recursive: true, mode: 0o700 })
  const moved = Object.entries(unit).map(([name, value]) => [
    name,
    value.replace(/^(%C|\/var\/cache)/, () => caches),
  ])
  return { HOME: home, XDG_CACHE_HOME: '', NODE_COMPILE_CACHE: '', ...Object.fromEntries(moved) }
}

function unitEnvironment(unit: string): Record<string, string> {
  const lines = fs.readFileSync(unit, 'utf8').match(/(?<=^Environment=).*/gm) ?? []
  const settings = lines.join(' ').matchAll(/(\w+)=(\S*)/g)
  return Object.fromEntries([...settings].map(([, name, value]) => [name, value]))
}

const printLaunch = `const { LD_PRELOAD, MALLOC_CONF } = process.env
console.log(JSON.stringify([process.execArgv, { LD_PRELOAD, MALLOC_CONF }]))`

/** The flags and the allocator depend on the machine, so this runs the launcher on a program that prints them. */
function launchBy(launcher: string, environment: Record<string, string>): DeployedLaunch {
  const bundle = fs.mkdtempSync(join(tmpdir(), 'metastore-launch-'))
  try {
    const command = join(bundle, 'bin/metastore')
    fs.cpSync(launcher, command)
    fs.mkdirSync(join(bundle, 'runtime/bin'), { recursive: true })
    fs.symlinkSync(process.execPath, join(bundle, 'runtime/bin/node'))
    fs.mkdirSync(join(bundle, 'dist'))
    fs.writeFileSync(join(bundle, 'dist/main.js'), printLaunch)
    const env = { ...process.env, ...environment }
    const [nodeFlags, allocator] = JSON.parse(
      execFileSync('sh', [command], { env, encoding: 'utf8' }),
    )
    return { nodeFlags, environment: { ...environment, ...allocator } }
  } finally {
    fs.rmSync(bundle, { recursive: true })
  }
}
