import { cpSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { isOlder } from '../../src/base/version.js'
import { compile, recordedConsumer } from './consumers.js'
import { releases } from './releases.js'

/**
 * Checks that no type can pass for all releases, by the first version whose programs must pass
 * them. "TypeScript programs" in OLD-UPGRADES.md describes each.
 */
const documented: Record<string, RegExp[]> = {
  '0.1.1': [
    /^use (MetastoreError\.status|typeof MetastoreError|MetastoreOptions\.logger)$/,
    /^wrap (typeof connect|WatchStream\.(create|cancel))$/,
    /^wrap Store\.(range|rangeStream|put|deleteRange|txn|lease\w+|moveLeader)$/,
    /^fake (StorageStatus|messages\.PublishMember)$/,
  ],
  '0.2.1': [
    /^fake messages\.(AddedMember|BrokerRequest|CommandHeader|Partition)$/,
    /^fake messages\.Peer(Acknowledgement|ClusterRequest)$/,
  ],
  '0.3.0': [/^fake (Store|messages\.(Append|Read)Request)$/],
  '0.4.0': [/^wrap typeof messages\.Event\.deletion$/, /^fake Registration\.error$/],
}

function isDocumented(label: string, version: string): boolean {
  // Any release can add error codes.
  if (label === 'use ErrorCode') return true
  return Object.entries(documented)
    .filter(([since]) => isOlder(version, since))
    .some(([, patterns]) => patterns.some((pattern) => pattern.test(label)))
}

const plantedBreaks = [
  ['fake Logger', 'base/logging/logger', 'interface Logger {', '$& trace(): void;'],
  ['use Entry.revision', 'client/context', 'revision: number', '$& | bigint'],
  ['call Client.get', 'client/client', ' get(key: string', " get(key: 'a'"],
  ['wrap Client.list', 'client/client', ' list(prefix: string', '$& | Buffer'],
  ['fake Client.leader', 'client/client', ' leader(', ' leader(id: number): number;$&'],
] as const

const dist = join(import.meta.dirname, '..', '..', 'dist')
let idioms: Map<string, string> | undefined
let planted: Map<string, string> | undefined
let recorded: Map<string, string>[]

beforeAll(() => {
  const broken = mkdtempSync(join(tmpdir(), 'metastore-planted-'))
  const filter = (path: string) => path.endsWith('.d.ts') || statSync(path).isDirectory()
  cpSync(dist, broken, { recursive: true, filter })
  for (const [, file, text, replacement] of plantedBreaks) {
    const path = join(broken, `${file}.d.ts`)
    writeFileSync(path, readFileSync(path, 'utf8').replace(text, replacement))
  }
  ;[idioms, planted, ...recorded] = compile([
    { program: readFileSync(join(import.meta.dirname, 'consumer', 'idioms.txt'), 'utf8'), dist },
    { program: recordedConsumer('da2ccf3'), dist: broken },
    ...releases.map(({ commit }) => ({ program: recordedConsumer(commit), dist })),
  ])
  return () => rmSync(broken, { recursive: true })
}, 120_000)

test.each(releases)(
  'a program that uses, wraps and fakes the types of $commit compiles',
  (release) => {
    const errors = [...(recorded[releases.indexOf(release)] as Map<string, string>)]
    expect(errors.filter(([label]) => !isDocumented(label, release.version))).toEqual([])
  },
)

test('fakes, inline loggers and older literals compile, and misuse does not', () => {
  expect(idioms).toEqual(new Map())
})

test('only the schema gives a configuration its type, also without --strict', () => {
  const program = `
    import type { Client, ConfigOptions, StandardSchema } from 'DIST/client.js'
    declare const client: Client, options: ConfigOptions, schema: StandardSchema<unknown, { pool: number }>
    ;(await client.config('app/', schema, options)).value.pool.toFixed()
    client.config('app/', schema, { rolling: { ready: ({ pool }) => pool.toFixed() } })`
  expect(compile([{ program, dist }], false)).toEqual([new Map()])
}, 60_000)

test.each(plantedBreaks)('a planted break fails the check "%s"', (label) => {
  expect([...(planted?.keys() ?? [])]).toContain(label)
  expect(isDocumented(label, '0.1.0')).toBe(false)
})
