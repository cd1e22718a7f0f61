// Whatever happens to a file, a single member serves all of its data or names the file in an error.
import { cpSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { messageOf } from '../../src/base/errors/errors.js'
import { type EngineName, engineNames, startMember } from '../support/member-process.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { FixtureClient } from '../upgrade/fixture-client.js'
import { type FileKind, fileKinds, filesIn } from './file-kinds.js'
import { type Contents, fillDirectory, readKeys, readRecords } from './filled-directory.js'

vi.setConfig({ maxConcurrency: 3 })

/** The middle of the written part, since segments end with zeros. */
function middleOf(bytes: Buffer): number {
  return Math.floor((bytes.findLastIndex((byte) => byte !== 0) + 1) / 2)
}

const damages = {
  deleted: (path: string) => rmSync(path),
  truncated: (path: string) => truncateSync(path, middleOf(readFileSync(path))),
  corrupted: (path: string) => {
    const bytes = readFileSync(path)
    const at = middleOf(bytes)
    const flipped = Buffer.of((bytes[at] ?? 0) ^ 0xff)
    writeFileSync(path, Buffer.concat([bytes.subarray(0, at), flipped, bytes.subarray(at + 1)]))
  },
}

const picks = {
  oldest: (files: string[]) => files.slice(0, 1),
  middle: (files: string[]) => files.slice(1, -1).slice(-1),
  newest: (files: string[]) => files.slice(-1),
  every: (files: string[]) => files,
}

interface Case {
  readonly name: string
  readonly engine: EngineName
  readonly kind: FileKind
  readonly damage: keyof typeof damages
  readonly pick: keyof typeof picks
}

const kinds: [string, FileKind][] = Object.entries(fileKinds)
const damageNames = Object.keys(damages) as Case['damage'][]

/** Files that the member does not need are damaged together, which saves a process for each. */
const needless = kinds.filter(([, kind]) => kind.expects === 'all')
const anyNeedless: FileKind = {
  pattern: new RegExp(needless.map(([, { pattern }]) => pattern.source).join('|')),
  engines: ['level'],
  expects: 'all',
}

const cases = damageNames.flatMap((damage): Case[] => [
  { name: 'needless file', engine: 'level', kind: anyNeedless, damage, pick: 'every' },
  ...kinds
    .filter(([, kind]) => kind.expects !== 'all')
    .flatMap(([name, kind]) =>
      kind.engines.map((engine) => ({ name, engine, kind, damage, pick: 'newest' as const })),
    ),
])
// In a log, the position of a segment decides how its loss shows.
for (const [name, engine] of [
  ['WAL segment', 'memory'],
  ['partition log segment', 'level'],
] as const) {
  const log = { name, engine, kind: fileKinds[name] }
  for (const pick of ['oldest', 'middle', 'every'] as const) {
    cases.push({ ...log, damage: 'deleted', pick })
  }
  cases.push({ ...log, damage: 'corrupted', pick: 'middle' })
}

const titled = cases.map((each) => {
  return [`${each.damage}: ${each.pick} ${each.name} (${each.engine})`, each] as const
})

const originals = await temporaryFolder('damaged-files')
const written = new Map<EngineName, Contents>()

beforeAll(async () => {
  const fill = async (engine: EngineName) =>
    written.set(engine, await fillDirectory(engine, join(originals.path, engine)))
  await Promise.all(engineNames.map(fill))
})
afterAll(() => originals[Symbol.asyncDispose]())

test.each(engineNames)('the cases know every kind of file (%s)', (engine) => {
  const files = filesIn(join(originals.path, engine))
  const isKnown = (file: string) => kinds.some(([, { pattern }]) => pattern.test(file))
  expect(files.filter((file) => !isKnown(file))).toEqual([])
  const absent = kinds.filter(([, { engines, pattern }]) => {
    return engines.includes(engine) && !files.some((file) => pattern.test(file))
  })
  expect(absent.map(([name]) => name)).toEqual([])
})

test.concurrent.each(titled)('%s', async (_title, each) => {
  const { engine, kind, damage, pick } = each
  await using copy = await temporaryFolder('damaged-files')
  cpSync(join(originals.path, engine), copy.path, { recursive: true })
  const files = picks[pick](filesIn(copy.path).filter((file) => kind.pattern.test(file)))
  expect(files).not.toEqual([])
  for (const file of files) damages[damage](join(copy.path, file))

  const errors = await errorsOf(engine, copy.path, written.get(engine) as Contents)
  if (kind.expects === 'all') expect(errors).toEqual([])
  const names = files.map((file) => basename(file))
  if ((kind.isNameLost && damage !== 'corrupted') || pick === 'every') {
    names.push(...files.map((file) => join(copy.path, file.replace(/\/.*/, ''))))
  }
  for (const error of errors) {
    expect(error).toContain(copy.path)
    expect(
      names.some((name) => error.includes(name)),
      `${error}\ndoes not name ${names}`,
    ).toBe(true)
  }
})

/** Starts a member and returns its errors. Whatever it serves must be complete. */
async function errorsOf(engine: EngineName, dataDirectory: string, wanted: Contents) {
  const started = await startMember({ engine, dataDirectory }).catch(messageOf)
  // These lines are the reason for the exit, and its remedy.
  if (typeof started === 'string') return [started.match(/^metastore: .*/gm).join('\n')]
  await using member = started
  using client = new FixtureClient(member.endpoint)
  const errors: string[] = []
  const check = async (reading: Promise<string[]>, values: readonly string[]) => {
    const found = await reading.catch(messageOf)
    if (typeof found === 'string') errors.push(found)
    else {
      expect(found.length).toBe(values.length)
      expect(found.findIndex((value, at) => value !== values[at])).toBe(-1)
    }
  }
  await check(readKeys(client), wanted.keys)
  await Promise.all(wanted.records.map((records, at) => check(readRecords(client, at), records)))
  return errors
}
