import { execFile } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePort } from '../../../src/embed/testing/free-ports.js'
import { StartedProcess } from '../../support/started-process.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

/** Lists the commands and flags in the help output. */
export async function commandItems(checkout: string): Promise<string[]> {
  const help = async (...words: string[]) => {
    const args = [join(checkout, 'dist', 'main.js'), ...words, '--help']
    return (await promisify(execFile)(process.execPath, args)).stdout
  }
  const main = await help()
  const commands = new Set(captures(main, /metastore ([a-z]+) --help/g))
  const ofCommands = [...commands].map(async (command) => {
    const text = await help(command)
    const subcommands = text.includes('<command>') ? captures(text, /^ {2}([a-z]+)\b/gm) : []
    return [
      `command ${command}`,
      ...subcommands.map((name) => `command ${command} ${name}`),
      ...captures(text, /^ {2}-.*?(?= {2}|$)|\[--[a-z-]+/gm)
        .flatMap(flagsIn)
        .map((flag) => `flag ${command} ${flag}`),
    ]
  })
  const flags = captures(main, /^ {2}-.*?(?= {2}|$)/gm).flatMap(flagsIn)
  return [...flags.map((flag) => `flag ${flag}`), ...(await Promise.all(ofCommands)).flat()]
}

/** Starts a member, and lists the HTTP routes that it serves and the metrics that it reports. */
export async function httpItems(checkout: string, expected: readonly string[]): Promise<string[]> {
  // Releases before 0.2.0 have the second layout, and the first release has no HTTP API.
  const sources = ['api/http', 'http'].map((path) => join(checkout, 'src', path)).find(existsSync)
  if (sources === undefined) return []
  await using folder = await temporaryFolder('surface')
  const url = `http://127.0.0.1:${await freePort()}`
  await using _server = await StartedProcess.start({
    command: process.execPath,
    args: [join(checkout, 'dist', 'main.js'), '--listen-client-urls', url],
    cwd: folder.path,
    env: {},
    readyText: 'ready to serve client requests',
  })
  const metrics = captures(await (await fetch(`${url}/metrics`)).text(), /^# TYPE (\S+)/gm)
  // The runtime's own metrics depend on the Node version and the operating system.
  const items = metrics
    .filter((name) => !/^(nodejs|process|os)_/.test(name))
    .map((name) => `metric ${name}`)
  const expectedPaths = expected.flatMap((item) => captures(item, /^route (.*)/g))
  for (const path of new Set([...candidatePaths(sources), ...expectedPaths])) {
    // The body is malformed, so that no request is executed.
    const response = await fetch(url + path, { method: 'POST', body: '?', redirect: 'manual' })
    await response.body?.cancel()
    if (response.status !== 404) items.push(`route ${path}`)
  }
  return items
}

/** There is no route table to read, so every string in the HTTP sources that looks like a path is tried. */
function candidatePaths(sources: string): string[] {
  const text = readdirSync(sources)
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(join(sources, file), 'utf8'))
    .join('\n')
  const words = captures(text, /'\/?([a-z][a-z0-9/_-]*)'/g).concat(captures(text, /(\w+): '[A-Z]/g))
  return ['/', ...words.flatMap((word) => [`/${word}`, `/v3/${word}`])]
}

function flagsIn(text: string): string[] {
  return captures(text, /--[a-z][a-z0-9-]*/g)
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([whole, first]) => first ?? whole)
}
