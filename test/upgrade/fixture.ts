import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'
import type { Contents, Features } from './fixture-contents.js'

/** What a release returned when it was restarted on a copy of its own fixture. */
export interface Expected {
  readonly features: Features
  /** The last revision that was written before the kill. */
  readonly revision: number
  /** The Raft term at the time of the kill. */
  readonly term: number
  /** A token issued just before the kill. It survives only if its log entry is replayed. */
  readonly token?: { readonly value: string; readonly accepted: boolean }
  readonly contents: Contents
}

/** The flags that a fixture is written and opened with, apart from paths and ports. */
export function fixtureFlags(features: Pick<Features, 'alarms' | 'auth'>): string[] {
  return [
    '--feature-gates=LeaseCheckpoint=true',
    ...(features.alarms ? ['--quota-backend-bytes=33554432', '--quota-alarm-clears=false'] : []),
    ...(features.auth ? ['--bcrypt-cost=4'] : []),
  ]
}

/**
 * A fixture is a data directory in one file: compressed JSON that maps each path to its contents,
 * or to null for a folder. Each file is also compressed separately before base64 encoding, because
 * WAL segments hold many megabytes of zeros.
 */
function fixturePath(release: string, engine: string, extension = 'json.br'): string {
  return join(import.meta.dirname, 'fixtures', `${release}-${engine}.${extension}`)
}

function compress(contents: Buffer | string): Buffer {
  return brotliCompressSync(contents, { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } })
}

export function packFixture(release: string, engine: string, directory: string): void {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    // LevelDB's own log holds absolute paths, and the reserves hold no data.
    .filter(({ name }) => !/^(LOG(\.old)?|reserve-\w+)$/.test(name))
    .map((entry) => {
      const path = join(entry.parentPath, entry.name)
      if (!entry.isFile()) return [relative(directory, path), null]
      const contents = readFileSync(path)
      if ([join(tmpdir(), 'metastore'), process.cwd()].some((local) => contents.includes(local))) {
        throw new Error(`${path} contains a path of this machine`)
      }
      return [relative(directory, path), compress(contents).toString('base64')]
    })
  writeFileSync(fixturePath(release, engine), compress(JSON.stringify(Object.fromEntries(files))))
}

export function unpackFixture(release: string, engine: string, directory: string): void {
  const files = JSON.parse(
    brotliDecompressSync(readFileSync(fixturePath(release, engine))).toString(),
  )
  for (const [path, contents] of Object.entries<string | null>(files)) {
    const target = join(directory, path)
    mkdirSync(contents === null ? target : dirname(target), { recursive: true })
    if (contents !== null) {
      writeFileSync(target, brotliDecompressSync(Buffer.from(contents, 'base64')))
    }
  }
}

export function writeExpected(release: string, engine: string, expected: Expected): void {
  const text = `${JSON.stringify(expected, undefined, 2)}\n`
  writeFileSync(fixturePath(release, engine, 'expected.json'), text)
}

export function readExpected(release: string, engine: string): Expected {
  return JSON.parse(readFileSync(fixturePath(release, engine, 'expected.json'), 'utf8'))
}
