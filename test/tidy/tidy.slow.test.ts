import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { describe, expect, test } from 'vitest'
import { readDiagram } from './architecture-diagram.js'
import { missingImports } from './missing-imports.js'
import { freeNames, listFiles, projectRoot, readSources, type SourceFile } from './source-tree.js'
import { unusedExports } from './unused-exports.js'

const belowArchive = [
  'store',
  'store/backup',
  'store/mvcc',
  'store/engine',
  'consensus/driver',
  'consensus/raft',
  'wire',
]
const archive = [
  'archive/replay',
  'archive/writer',
  'archive/snapshots',
  'archive/format',
  'archive/target',
]
const belowMember = [
  'api/grpc',
  'api/http',
  'topics/controller',
  'topics/partitions',
  'store',
  'store/backup',
  'store/mvcc',
  'store/engine',
  'consensus/peers',
  'consensus/driver',
  'net/dns',
  'net/rpc',
  'net/tls',
  'wire',
]
const belowSettings = ['client', 'client/concurrency', 'transfer/keys', 'wire']
/** The files of the `Client` layer, which is above `settings/`. The rest of `client/` is below it. */
const clientLayer = /^src\/client\/(client|connect|connect-from|index)\.ts$/
/** What each module or submodule may import, from the lowest layer up. Everything may import `base` and `domain`. */
const mayImport: Record<string, readonly string[]> = {
  base: [],
  domain: [],
  wire: [],
  'transfer/keys': [],
  transfer: ['transfer/keys'],
  schema: ['transfer', 'transfer/keys'],
  'net/dns': [],
  'net/http2': [],
  'net/tls': [],
  'net/rpc': ['net/http2', 'net/tls'],
  'net/threads': ['net/rpc', 'net/tls'],
  'consensus/raft': [],
  'consensus/wal': ['consensus/raft'],
  'consensus/driver': ['consensus/wal', 'consensus/raft'],
  'consensus/peers': [
    'consensus/driver',
    'consensus/raft',
    'net/dns',
    'net/rpc',
    'net/tls',
    'wire',
  ],
  'client/concurrency': ['wire'],
  client: ['transfer', 'transfer/keys', 'client/concurrency', 'net/rpc', 'net/tls', 'wire'],
  'settings/fleet': [],
  'settings/source': ['settings/fleet', ...belowSettings],
  'settings/rollout': ['settings/source', 'settings/fleet', ...belowSettings],
  'settings/config': ['settings/rollout', 'settings/source', ...belowSettings],
  'settings/run': ['settings/rollout', 'settings/source'],
  'settings/deploy': ['settings/source', 'settings/fleet', 'transfer', ...belowSettings],
  // Only its index.
  settings: [
    'settings/deploy',
    'settings/run',
    'settings/rollout',
    'settings/source',
    'settings/fleet',
  ],
  Client: ['settings/config', 'client', 'client/concurrency', 'wire'],
  'store/engine': [],
  'store/mvcc': ['store/engine', 'wire'],
  'store/watch': ['store/mvcc', 'wire'],
  'store/backup': ['store/mvcc', 'wire'],
  store: ['store/backup', 'store/watch', 'store/mvcc', 'store/engine', 'consensus/driver', 'wire'],
  'topics/partitions': ['consensus/driver', 'consensus/wal', 'consensus/raft'],
  'topics/controller': [
    'topics/partitions',
    'store',
    'store/mvcc',
    'client/concurrency',
    'consensus/driver',
    'wire',
  ],
  'topics/backup': ['topics/controller', 'store/backup', 'store/mvcc', 'wire'],
  'archive/target': [],
  'archive/format': ['archive/target', ...belowArchive],
  'archive/snapshots': ['archive/format', 'archive/target', ...belowArchive],
  'archive/writer': ['archive/format', 'archive/target', ...belowArchive],
  'archive/replay': ['archive/format', 'archive/target', ...belowArchive],
  'api/activity': ['wire'],
  'api/grpc': [
    'api/activity',
    'topics/controller',
    'store',
    'client/concurrency',
    'net/rpc',
    'wire',
  ],
  'api/http': ['api/grpc', 'topics/controller', 'store', 'net/rpc', 'net/http2', 'wire'],
  'member/migrations': [
    'store/mvcc',
    'store/engine',
    'consensus/driver',
    'consensus/wal',
    'consensus/raft',
    'wire',
  ],
  // It reads the archive's formats to plan a start, and reaches everything else through `MemberExtras`.
  member: [...belowMember, 'archive/format', 'archive/target', 'member/migrations'],
  'extras/backup': [...belowMember, ...archive, 'topics/backup', 'member'],
  'extras/recovery': [...belowMember, ...archive, 'topics/backup', 'member', 'extras/backup'],
  extras: ['archive/writer', 'member', 'extras/backup', 'extras/recovery'],
  system: [...belowMember, 'net/threads', 'member', 'extras', 'schema'],
  embed: [
    'system',
    'schema',
    'transfer/keys',
    'member',
    'store',
    'store/watch',
    'Client',
    'consensus/driver',
    'wire',
  ],
  'embed/testing': ['embed', 'system', 'member', 'consensus/driver', 'consensus/raft'],
  cli: [
    'schema',
    'system',
    'extras/backup',
    'extras/recovery',
    'member',
    ...archive,
    'transfer',
    'transfer/keys',
    'topics/backup',
    'topics/controller',
    'Client',
    'settings',
    'client',
    'net/dns',
    'net/tls',
    'wire',
  ],
  ui: ['settings/fleet', 'transfer', 'transfer/keys'],
}
/** The entries of `src/member/`, from the lowest layer up. Each may import those before it. */
const memberLayers = [
  'configuration',
  'migrations',
  'data-directory',
  'environment.ts',
  'etcd',
  'admission',
  'recover-command.ts',
  'accept-hint.ts',
  'errors.ts',
  'client-ports.ts',
  'start-waits.ts',
  'startup.ts',
  'cluster-wait.ts',
  'peers',
  'report',
  'decide',
  'install',
  'open',
  'serve',
  'extras.ts',
  'member.ts',
]
/** Files that use nothing from Node, so the web UI may import them too. */
const portable = [
  'src/domain/problems/archive-summary.ts',
  'src/domain/problems/backup-encryption.ts',
  'src/base/encoding/byte-units.ts',
  'src/domain/problems/instance-names.ts',
  'src/domain/problems/kinds.ts',
  ...listFiles('src/domain/remedies', () => true),
  ...listFiles('src/domain/problems/kinds', () => true),
  'src/base/time/durations.ts',
  'src/base/encoding/parse-json.ts',
  'src/base/formats.ts',
  'src/base/errors/error-fields.ts',
  'src/base/errors/old-texts.ts',
  'src/base/version.ts',
  'src/domain/keys/consumer-lag.ts',
  'src/domain/keys/remaining-access.ts',
  'src/domain/keys/search-ranges.ts',
  'src/domain/keys/paging.ts',
  'src/domain/keys/secrets.ts',
  ...listFiles('src/domain/keys/secrets', () => true),
  'src/domain/keys/consumer-offsets.ts',
  'src/domain/keys/client-keys.ts',
  'src/domain/keys/coordination-keys.ts',
  'src/domain/keys/topic-names.ts',
  'src/domain/keys/reserved-prefix.ts',
  'src/domain/rules/rule-limits.ts',
  'src/domain/rules/outer-space.ts',
  'src/base/encoding/byte-string.ts',
  'src/base/encoding/text-decoding.ts',
  'src/base/import-mark.ts',
  'src/base/time/period.ts',
  'src/base/time/point-in-time.ts',
  'src/base/time/written-date.ts',
  'src/base/encoding/quoting.ts',
  'src/base/encoding/syntax-problems.ts',
]
const pureModules = [
  'consensus/raft',
  'settings/fleet',
  'store/mvcc',
  'store/watch',
  'transfer',
  'transfer/keys',
]
const impureNames = [
  'Date',
  'performance',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'process',
  'queueMicrotask',
]
/** Deterministic functions of Node, which apply may use. */
const pureNames = ['createHash', 'isUtf8']
const maxFileLines = 600

const sources = readSources('src')
const tests = readSources('test')
const scripts = readSources('scripts')
const written = [...sources, ...tests, ...scripts].filter(({ path }) => !isGenerated(path))

describe('the source tree', () => {
  test('modules import only from lower layers', () => {
    const wrong = sources.flatMap((source) => {
      const module = moduleOf(source.path)
      if (module === undefined) return []
      const allowed = [...(module === 'ui' ? [] : ['base', 'domain']), ...(mayImport[module] ?? [])]
      return source.imports
        .filter(({ from = '' }) => !portable.includes(from))
        .map(({ from }) => moduleOf(from ?? ''))
        .filter((other) => other !== undefined && other !== module && !allowed.includes(other))
        .map((other) => `${source.path} imports ${other}`)
    })
    expect(wrong).toEqual([])
  })

  test('the architecture page draws only real imports, and a path for each', () => {
    const drawn = readDiagram()
    const shared = ['base', 'domain', 'wire']
    const topOf = (path = '') => moduleOf(path)?.split('/')[0]
    const real = new Set(
      sources.flatMap(({ path, imports }) =>
        imports
          .map(({ from }) => [topOf(path), topOf(from)])
          .filter(([upper, lower]) => upper && lower && upper !== lower && !shared.includes(lower))
          .map((pair) => pair.join(' --> ')),
      ),
    )
    expect(drawn.arrows.filter((arrow) => !real.has(arrow))).toEqual([])
    expect([...real].filter((arrow) => !drawn.paths.includes(arrow))).toEqual([])
  })

  test('every folder of src/settings is listed, and the web UI uses only its portable index', () => {
    const unlisted = sources.filter(({ path }) => moduleOf(path) === 'settings')
    const usedByUi = sources
      .filter(({ path }) => moduleOf(path) === 'ui')
      .flatMap(({ imports }) => imports.map(({ from = '' }) => from))
      .filter((from) => from.startsWith('src/settings/'))
    expect(unlisted.map(({ path }) => path)).toEqual(['src/settings/index.ts'])
    expect([...new Set(usedByUi)]).toEqual(['src/settings/fleet/index.ts'])
  })

  test('base imports no other module', () => {
    const imports = sources.flatMap(({ path, imports }) =>
      moduleOf(path) === 'base' ? imports : [],
    )
    expect(imports.filter(({ from }) => from && moduleOf(from) !== 'base')).toEqual([])
  })

  test('every module is listed, and src imports nothing outside src', () => {
    const known = new Set(Object.keys(mayImport))
    const strangers = sources.filter(({ path }) => {
      const module = moduleOf(path)
      return module !== undefined && !known.has(module)
    })
    const outside = sources.flatMap(({ path, imports }) =>
      imports.filter(({ from }) => from !== undefined && !from.startsWith('src/')).map(() => path),
    )
    expect([strangers.map(({ path }) => path), outside]).toEqual([[], []])
  })

  test('every entry of src/member is listed, and imports only from lower layers', () => {
    const entryOf = (path = '') => /^src\/member\/([^/]+)/.exec(path)?.[1]
    const layerOf = (path?: string) => memberLayers.indexOf(entryOf(path) ?? '')
    const inside = sources.filter(({ path }) => entryOf(path) !== undefined)
    const wrong = inside.flatMap(({ path, imports }) =>
      imports
        .filter(({ from }) => layerOf(from) > layerOf(path))
        .map(({ from }) => `${path} imports ${from}`),
    )
    expect(new Set(inside.map(({ path }) => entryOf(path)))).toEqual(new Set(memberLayers))
    expect(wrong).toEqual([])
  })

  test('only member startup and the data directory import the readers of old formats', () => {
    const imports = sources
      .filter(({ path }) => moduleOf(path) !== 'member/migrations')
      .flatMap(({ path, imports }) => imports.map(({ from = '' }) => [path, from]))
      .filter(([, from = '']) => moduleOf(from) === 'member/migrations')
    expect(imports.sort()).toEqual([
      ['src/member/data-directory/entries.ts', 'src/member/migrations/unfinished-installs.ts'],
      ['src/member/data-directory/recovery-record.ts', 'src/member/migrations/recovery-v1.ts'],
      ['src/member/data-directory/survey.ts', 'src/member/migrations/unfinished-installs.ts'],
      ['src/member/open/open-data.ts', 'src/member/migrations/index.ts'],
    ])
  })

  test('there are no import cycles', () => {
    expect(findCycles([...sources, ...scripts, ...tests])).toEqual([])
  })

  test(`no handwritten file is longer than ${maxFileLines} lines`, () => {
    const long = written.filter(({ text }) => text.split('\n').length > maxFileLines + 1)
    expect(long.map(({ path }) => path)).toEqual([])
  })

  test('pure modules use no clock, timer or randomness', () => {
    const impure = sources
      .filter(({ path }) => pureModules.includes(moduleOf(path) ?? ''))
      .flatMap((source) => [
        ...freeNames(source, impureNames).map((name) => `${source.path} uses ${name}`),
        ...(/Math\s*\.\s*random/.test(source.text) ? [`${source.path} uses Math.random`] : []),
        ...source.imports
          .filter(({ specifier }) => specifier.startsWith('node:'))
          .filter(({ name }) => moduleOf(source.path) !== 'store/mvcc' || !pureNames.includes(name))
          .map(({ specifier }) => `${source.path} imports ${specifier}`),
      ])
    expect(impure).toEqual([])
  })

  test('a member reaches the system only through its environment', () => {
    // Configuration is parsed before a member starts.
    const checked = /^src\/(extras\/|member\/(?!configuration\/))/
    const systemNames = [
      'systemClock',
      'systemFileSystem',
      'SystemRandom',
      'ReplaceableLevelEngine',
      'PeerNetwork',
    ]
    const systemModules = /^node:(?!path$|zlib$)|^classic-level$|\/timers\.js$|\/system\//
    const globals = impureNames.filter((name) => name !== 'Date')
    const uses = sources
      .filter(({ path }) => checked.test(path))
      .flatMap((source) => {
        const imports = source.imports
          .filter(({ typeOnly, name }) => !typeOnly && name !== 'createHash')
          .filter(
            ({ name, specifier }) => systemNames.includes(name) || systemModules.test(specifier),
          )
          .map(({ name, specifier }) => `${name} of ${specifier}`)
        const calls =
          source.text.match(/Date\.now|new Date\(\)|Math\.random|AbortSignal\.timeout\(/g) ?? []
        return [...imports, ...calls, ...freeNames(source, globals)].map(
          (use) => `${source.path} uses ${use}`,
        )
      })
    expect(uses).toEqual([])
  })

  test('optional packages are not loaded at startup', () => {
    const rare = [
      '@grpc/grpc-js',
      '@grpc/proto-loader',
      'yaml',
      'pino-pretty',
      '@bufbuild/protobuf',
      'prom-client',
      'ws',
      '@peculiar/x509',
      'node:http',
      'ajv',
    ]
    const loaded = packagesLoadedBy('src/cli/serve/serve.ts')
    expect(loaded).toContain('pino')
    expect(rare.filter((name) => loaded.has(name))).toEqual([])
    expect(packagesLoadedBy('src/cli/command.ts')).not.toContain('pino')
  })

  test('each log entry names the file that writes it', () => {
    const wrong = sources.flatMap(({ path, text }) =>
      [...text.matchAll(/\bcaller: '([^']*)'/g)]
        .filter(([, caller]) => path !== `src/${caller}`)
        .map(([, caller]) => `${path} calls itself ${caller}`),
    )
    expect(wrong).toEqual([])
  })

  test('there are no unused exports', () => {
    expect(unusedExports(sources, [...tests, ...scripts])).toEqual([])
  })
})

describe('the tests', () => {
  const suites = tests.filter(({ path }) => path.endsWith('.test.ts'))

  // The compiler does not check tests, and Vitest turns a missing import into `undefined`.
  test('every name that they import exists', () => {
    expect(missingImports(tests, [...sources, ...scripts, ...tests])).toEqual([])
  })

  test('none is marked skip, only or todo', () => {
    const marked = suites.filter(({ text }) =>
      /\b(?:test|it|describe|suite)\s*\.\s*(?:only|skip|todo|fails|skipIf|runIf)\b|\bretry:/.test(
        text,
      ),
    )
    expect(marked.map(({ path }) => path)).toEqual([])
  })

  test('none sleeps', () => {
    const sleepers = suites.filter(
      (source) => freeNames(source, ['setTimeout', 'setInterval', 'sleep']).length > 0,
    )
    expect(sleepers.map(({ path }) => path)).toEqual([])
  })

  test("none uses Vitest's waitFor helpers, whose 1 s timeout is too short for a busy disk", () => {
    const impatient = tests.filter(({ text }) => /\bvi\s*\.\s*wait(?:Until|For)\b/.test(text))
    expect(impatient.map(({ path }) => path)).toEqual([])
  })

  test('those of `npm test` name no file that only Linux has', () => {
    const otherSuites =
      /\.(?:slow|rare)\.test\.ts$|^test\/(?:compat|guest|browser|kubernetes|package|power-loss|s3)\//
    const withFakeFiles = /^test\/system\/memory-limit\./
    const linuxFile = /['"`]\/(?:proc|sys|dev)\/(?!null\b)/
    const naming = suites.filter(
      ({ path, text }) =>
        !otherSuites.test(path) && !withFakeFiles.test(path) && linuxFile.test(text),
    )
    expect(naming.map(({ path }) => path)).toEqual([])
  })

  test('only those excluded from `npm test` measure time', () => {
    const clocks = /\bperformance\.now\(|\bprocess\.(?:cpuUsage|hrtime)\b/
    const measuring = suites.filter(
      ({ path, text }) => !/\.(?:slow|rare)\.test\.ts$/.test(path) && clocks.test(text),
    )
    expect(measuring.map(({ path }) => path)).toEqual([])
  })
})

describe('the project', () => {
  test('contains no machine-specific paths or registry URLs', () => {
    // A short path such as /app may also be an example in the manual, so a folder must follow it.
    const root = resolve(projectRoot).replace(/[^\w/]/g, '\\$&')
    const checkout = new RegExp(`(?<![\\w.}])${root}/(?:src|test|scripts|docs)/`)
    const banned = [checkout, /\/home\/\w/, /registry\.npmjs|npmjs\.org/]
    const files = [
      ...listFiles('src', () => true),
      ...listFiles('test', () => true),
      ...listFiles('scripts', () => true),
      ...listFiles('docs', () => true),
      'README.md',
      'CHANGELOG.md',
      'package.json',
      'package-lock.json',
      ...listFiles('.ci', () => true),
    ]
    const guilty = files.filter((path) => {
      const text = readFileSync(join(projectRoot, path), 'utf8')
      return banned.some((pattern) => pattern.test(text))
    })
    expect(guilty).toEqual([])
  })
})

function moduleOf(path: string): string | undefined {
  if (clientLayer.test(path)) return 'Client'
  const [, module, submodule] = /^src\/([^/]+)\/(?:([^/]+)\/)?/.exec(path) ?? []
  return `${module}/${submodule}` in mayImport ? `${module}/${submodule}` : module
}

function isGenerated(path: string): boolean {
  return path.includes('/generated/')
}

function findCycles(files: readonly SourceFile[]): string[] {
  const byPath = new Map(files.map((source) => [source.path, source]))
  const state = new Map<string, 'open' | 'done'>()
  const cycles: string[] = []
  const visit = (path: string, trail: readonly string[]): void => {
    if (state.get(path) === 'done') return
    if (state.get(path) === 'open') {
      cycles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '))
      return
    }
    state.set(path, 'open')
    for (const { from } of byPath.get(path)?.imports ?? []) {
      if (from !== undefined && byPath.has(from)) visit(from, [...trail, path])
    }
    state.set(path, 'done')
  }
  for (const { path } of files) visit(path, [])
  return cycles
}

/** Returns the packages that a module imports statically, directly or transitively. */
function packagesLoadedBy(path: string): Set<string> {
  const byPath = new Map(sources.map((source) => [source.path, source]))
  const packages = new Set<string>()
  const seen = new Set<string>()
  const visit = (file: string): void => {
    if (seen.has(file)) return
    seen.add(file)
    for (const { from, specifier, typeOnly, late } of byPath.get(file)?.imports ?? []) {
      if (typeOnly || late) continue
      if (from === undefined) packages.add(specifier)
      else visit(from)
    }
  }
  visit(path)
  return packages
}
