import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'

/** A fixture is a data directory in one file: compressed JSON that maps each path to its base64 contents, or to null for a folder. */
function fixturePath(release: string, engine: string): string {
  return join(import.meta.dirname, 'fixtures', `${release}-${engine}.json.br`)
}

export function packFixture(release: string, engine: string, directory: string): void {
  const files = readdirSync(directory, { recursive: true, withFileTypes: true })
    // LevelDB's own log holds absolute paths.
    .filter(({ name }) => !/^LOG(\.old)?$/.test(name))
    .map((entry) => {
      const path = join(entry.parentPath, entry.name)
      return [relative(directory, path), entry.isFile() ? readFileSync(path, 'base64') : null]
    })
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5 }
  const packed = brotliCompressSync(JSON.stringify(Object.fromEntries(files)), { params })
  writeFileSync(fixturePath(release, engine), packed)
}

export function unpackFixture(release: string, engine: string, directory: string): void {
  const files = JSON.parse(
    brotliDecompressSync(readFileSync(fixturePath(release, engine))).toString(),
  )
  for (const [path, contents] of Object.entries<string | null>(files)) {
    const target = join(directory, path)
    mkdirSync(contents === null ? target : dirname(target), { recursive: true })
    if (contents !== null) writeFileSync(target, contents, 'base64')
  }
}
