import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib'

const modules = join(import.meta.dirname, '..', '..', 'node_modules')
const pathOf = (release: string) => join(import.meta.dirname, 'consumers', `${release}.mts.br`)

export interface Consumer {
  readonly program: string
  /** The folder with the declarations to compile it against. */
  readonly dist: string
}

export function recordedConsumer(release: string): string {
  return brotliDecompressSync(readFileSync(pathOf(release))).toString()
}

/** Writes `consumers/RELEASE.mts.br`, without the checks that fail against the release itself. */
export async function recordConsumer(release: string, builtCheckout: string): Promise<void> {
  const { generateConsumer } = await import('./consumer/generate.js')
  const checkout = resolve(builtCheckout)
  let program = generateConsumer(checkout)
  // A syntax error hides the type errors, so one round may not find all.
  for (;;) {
    const [errors] = compile([{ program, dist: join(checkout, 'dist') }])
    if (!errors?.size) break
    const lines = program.split('\n')
    const invalid = lines.find((line) => !line.startsWith(';') && errors.has(line))
    if (invalid) throw new Error(`cannot copy ${invalid}: ${errors.get(invalid)}`)
    program = lines.filter((line) => !errors.has(labelOf(line))).join('\n')
  }
  writeFileSync(pathOf(release), brotliCompressSync(program))
}

/** Compiles all programs in one compiler run. Returns each one's errors, by the label of the check. */
export function compile(consumers: readonly Consumer[], isStrict = true): Map<string, string>[] {
  const folder = mkdtempSync(join(tmpdir(), 'metastore-consumers-'))
  try {
    const files = consumers.map(({ program, dist }, index) => {
      writeFileSync(join(folder, `${index}.mts`), program.replaceAll("'DIST/", `'${dist}/`))
      return `${index}.mts`
    })
    const args = [
      join(modules, 'typescript', 'bin', 'tsc'),
      ...`--noEmit --strict ${isStrict} --skipLibCheck --pretty false --singleThreaded`.split(' '),
      ...'--module nodenext --target esnext --lib esnext --types node'.split(' '),
      '--typeRoots',
      join(modules, '@types'),
      ...files,
    ]
    const options = { cwd: folder, encoding: 'utf8', maxBuffer: 2 ** 26 } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, args, options)
    const errors = consumers.map(() => new Map<string, string>())
    const lines = consumers.map(({ program }) => program.split('\n'))
    if (status !== 0 && stdout === '') throw new Error(`the compiler failed: ${stderr}`)
    for (const error of stdout.split(/^(?=\S)/m).filter(Boolean)) {
      const [, file, line] = /^(\d+)\.mts\((\d+),/.exec(error)?.map(Number) ?? []
      if (file === undefined || line === undefined) throw new Error(error)
      errors[file]?.set(labelOf(lines[file]?.[line - 1] ?? ''), error)
    }
    return errors
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function labelOf(line: string): string {
  return line.split('; // ')[1] ?? line
}
