import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { captures, type Names, namesOf } from './names.js'
import { outputNames } from './output.js'
import { apiPageNames, flagsPageNames, routesPageNames, signatureTypes } from './pages.js'
import { protoNames } from './protos.js'

const path = join(import.meta.dirname, 'recording.txt')

/** Returns the latest release's version, and what its manual shows. */
export function readRecording(): { version: string; names: Names } {
  const [version, ...lines] = readFileSync(path, 'utf8').trimEnd().split('\n')
  const groups = lines.map((line) => line.split(':'))
  return {
    version,
    names: new Map(groups.map(([group, names]) => [group, names.split(' ').slice(1)])),
  }
}

/** Replaces the recording with that of a built release. */
export async function recordManual(version: string, checkout: string): Promise<void> {
  const load = (file: string) => import(pathToFileURL(join(checkout, file)).href)
  const read = (page: string) => readFileSync(join(checkout, 'docs', page), 'utf8')
  const library = await load('dist/index.js')
  const api = read('reference/node-api.md')
  const manual = readdirSync(join(checkout, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((page) => page.endsWith('.md') && !page.startsWith('internals'))
    .map(read)
    .join('\n')
  const quoted = new Set(captures(manual, /[`"](\w+)[`"]/g))
  const isShown = (fieldPath: string) => fieldPath.split('.').every((field) => quoted.has(field))
  const output = await outputNames({ ...library, ...(await load('src/cli/command.ts')) })
  const names = namesOf([
    ...flagsPageNames(read('reference/flags.md')),
    ...output.map(([group, paths]) => [group, paths.filter(isShown)] as const),
    ...routesPageNames(read('reference/http-routes.md')),
    ...protoNames(checkout),
    ['path', captures(read('reference/http-api.md'), /(?<=^\| (?:`\S+`, )*)`(\/[a-z]*)`/gm)],
    ...apiPageNames(api),
    ['export messages', signatureTypes(api).filter((name) => name in library.messages)],
  ])
  const lines = [...names].map(([group, each]) => [`${group}:`, ...each].join(' '))
  writeFileSync(path, `${[version, ...lines].join('\n')}\n`)
}
