import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { currentRevision } from '../support/archive-progress.js'
import { type EngineName, type ServerProcess, startMember } from '../support/member-process.js'
import { RawClient } from '../support/raw-client.js'
import { StartedProcess } from '../support/started-process.js'
import { type TemporaryFolder, temporaryFolder } from '../support/temporary-folder.js'
import { waitFor } from '../support/wait-for.js'
import { runBench } from './bench.js'
import { type BenchSubject, etcdSubject, member, memberColumn } from './bench-subjects.js'
import { delaysObstacle } from './delays/delays.js'
import { type Calls, messageAt } from './load/calls.js'
import { LoadGenerator } from './load/generator.js'
import { closedLoopOf, durationOf, fillOf } from './load/jobs.js'
import { aged } from './rows/aged-servers.js'
import { allSections } from './sections.js'

const time = { warmUpSeconds: 0.1, measureSeconds: 0.2 }
const program = fileURLToPath(new URL('./main.ts', import.meta.url))
const longTestMs = 240_000
const rateCell = /^[\d,.]+; [\d,.]+ \/ [\d,.]+ ms; CPU [\d,.]+ [µm]s$/
const durationCell = /^[\d,.]+; CPU [\d,.]+ [µm]s$/

test('row names are unique', () => {
  const steps = allSections(smallOptions('', 1_000_000), time).flatMap(({ groups }) =>
    groups.flatMap((group) => group.steps),
  )
  const names = steps.flatMap(({ rows }) => rows.map(({ name }) => name))
  expect(names).toEqual([...new Set(names)])
})

describe('requests', () => {
  test('scattered puts visit every key before repeating', () => {
    const calls: Calls = { kind: 'scattered puts', keys: 1_000 }
    const messages = Array.from({ length: 1_000 }, (_unused, index) =>
      messageAt(calls, index).toString('latin1'),
    )
    expect(new Set(messages).size).toBe(1_000)
    expect(messageAt(calls, 1_000).toString('latin1')).toBe(messages[0])
  })

  test('a column is a label and flags', () => {
    expect(memberColumn('metastore (memory): --engine memory').name).toBe('metastore (memory)')
    expect(() => memberColumn('--engine memory')).toThrow('LABEL: FLAGS')
  })
})

describe('the load generator', () => {
  const warnings: string[] = []
  const generator = new LoadGenerator(2, (text) => warnings.push(text))
  let folder: TemporaryFolder
  let server: ServerProcess

  beforeAll(async () => {
    folder = await temporaryFolder('bench-test')
    server = await startMember({ engine: 'memory', dataDirectory: `${folder.path}/data` })
  })

  afterAll(async () => {
    await server[Symbol.asyncDispose]()
    await folder.remove()
  })

  const port = () => Number(server.endpoint.split(':').at(-1))

  test('aging makes the given number of writes', async () => {
    const client = new RawClient(server.endpoint)
    const open = async () => ({ pids: [], [Symbol.asyncDispose]: async () => client.close() })
    const before = await currentRevision(client)
    const setup = { subject: member('metastore', []), folder: folder.path, generator }
    await using _servers = await aged(open, 20, port)(setup)
    expect(await currentRevision(client)).toBe(before + 20)
  })

  test('spreads a closed loop over processes', async () => {
    const shape = { connections: 3, streams: 2 }
    const calls: Calls = { kind: 'ascending puts', first: 0 }
    const { figure, latency } = await generator.measure(port(), closedLoopOf(calls, shape, time))
    expect(figure).toBeGreaterThan(0)
    expect(latency?.p50Ms).toBeGreaterThan(0)
    expect(latency?.p99Ms).toBeGreaterThanOrEqual(latency?.p50Ms ?? Number.NaN)
  })

  test('the watch load measures at least one put, however short the duration', async () => {
    const shape = { connections: 1, watchersPerConnection: 3, inFlight: 1 }
    const job = { kind: 'fan out', ...shape, warmUpMs: 100, measureMs: 0 } as const
    const { latency } = await generator.measure(port(), job)
    expect(latency?.p50Ms).toBeGreaterThan(0)
  })

  test('a flood of watch replays starts over once it has caught up', async () => {
    await generator.measure(port(), fillOf({ kind: 'ascending puts', first: 0 }, 10))
    const flood = { kind: 'replays', keys: 10, watchers: 5 } as const
    const job = { kind: 'flood', flood, inFlight: 1 } as const
    const { load } = await generator.during(port(), job, () =>
      waitFor('a second replay', async () => {
        const metrics = await (await fetch(`http://${server.endpoint}/metrics`)).text()
        return (
          Number(/^grpc_server_started_total\{grpc_method="Watch".* (\d+)$/m.exec(metrics)?.[1]) > 3
        )
      }),
    )
    expect(load.figure).toBeGreaterThan(0)
  })

  test('a failed request is not counted as a success', async () => {
    const measured = generator.measure(port(), {
      kind: 'keep alive',
      leases: 10,
      connections: 2,
      ...durationOf(time),
    })
    await expect(measured).rejects.toThrow(/requests failed/)
  })

  test('a worker failure aborts the measurement', async () => {
    const calls: Calls = { kind: 'ascending puts', first: 0 }
    await expect(generator.measure(1, fillOf(calls, 10))).rejects.toThrow('ECONNREFUSED')
  })
})

describe('the benchmark', () => {
  test('takes the launch of a build from its own deploy files, if it has any', async () => {
    await using folder = await temporaryFolder('bench-test')
    const build = { program: `${folder.path}/dist/main.js`, nodeFlags: ['--no-warnings'] }
    expect(member('old', [], build).launch).toEqual({
      nodeFlags: ['--no-warnings'],
      environment: {},
    })
    await mkdir(`${folder.path}/deploy`)
    await writeFile(
      `${folder.path}/deploy/metastore.service`,
      '#Environment=C=3\nEnvironment=A=1 B=x=2\n',
    )
    await writeFile(
      `${folder.path}/deploy/launcher.sh`,
      'cd "$(dirname "$0")/.." && exec runtime/bin/node --v8-pool-size=3 dist/main.js',
    )
    expect(member('new', [], build).launch).toEqual({
      nodeFlags: ['--v8-pool-size=3', '--no-warnings'],
      environment: { A: '1', B: 'x=2' },
    })
  })

  test.each([
    'put, distinct keys, 10 connections',
    'lease keepalive',
    'list of 500',
    'watch, 1,000 watchers',
    'Node clients, get, 100',
    'config change reaches 10 clients',
  ])(
    'fills the rows of "%s" on an empty server',
    async (name) => {
      const { markdown, failures } = await smallBench('memory', `empty server: ${name}`, 0)
      expect(failures).toEqual([])
      const cells = figures(markdown)
      expect(cells.length).toBeGreaterThan(0)
      for (const cell of cells) expect(cell).toMatch(rateCell)
    },
    longTestMs,
  )

  test(
    'measures the wait for instances',
    async () => {
      const { markdown, failures } = await smallBench('memory', 'wait, 10 instances', 0)
      expect([failures, figures(markdown)]).toEqual([[], [expect.stringMatching(/^[\d,.]+$/)]])
    },
    longTestMs,
  )

  test(
    'alternates between servers for each row',
    async () => {
      const told: string[] = []
      await runBench({
        ...smallOptions('empty server: put, distinct keys, 10 connections', 0),
        subjects: ['one', 'two'].map((name) => member(name, ['--engine', 'memory'])),
        log: (line) => told.push(line),
      })
      const measured = told.filter((line) => line.includes('put, distinct keys'))
      expect(measured.map((line) => line.split(':', 1)[0])).toEqual(['one', 'two', 'one', 'two'])
    },
    longTestMs,
  )

  test(
    'rows and rounds share a server, which has the Node flags and warms up once per row',
    async () => {
      const subject = member('metastore', [], { nodeFlags: ['--no-warnings'] })
      const commands: string[] = []
      const start: BenchSubject['start'] = async (folder) => {
        const server = await subject.start(folder)
        commands.push(await readFile(`/proc/${server.pid}/cmdline`, 'utf8'))
        const variables = await readFile(`/proc/${server.pid}/environ`, 'utf8')
        expect(variables).toContain('MALLOC_ARENA_MAX=')
        expect(variables).not.toMatch(/=(%C|\/var\/cache)/)
        expect(await readdir(/(?:^|\0)HOME=([^\0]*)/.exec(variables)?.[1] ?? '')).toEqual([])
        return server
      }
      const lines: string[] = []
      const saved: string[] = []
      const { markdown } = await runBench({
        ...smallOptions('empty server: put, distinct keys, 10 connections', 0),
        time: { ...time, maxWarmUpSeconds: 1 },
        rounds: 2,
        subjects: [{ ...subject, start }],
        log: (line) => lines.push(line),
        save: (tables) => saved.push(tables),
      })
      expect(commands).toEqual([expect.stringContaining('--no-warnings')])
      expect(lines.filter((line) => line.includes('warm-up limit reached'))).toHaveLength(2)
      expect(saved).toHaveLength(4)
      expect(saved.at(-1)).toBe(markdown)
    },
    longTestMs,
  )

  test(
    'fills the rows of the growing store at each size',
    async () => {
      const { markdown, failures } = await smallBench('level', 'growing store', 1050)
      expect(failures).toEqual([])
      expect(figures(markdown)).toEqual(Array(20).fill(expect.stringMatching(/^[\d,.]+/)))
    },
    longTestMs,
  )

  test(
    'fills the rows of the CPU cost, for etcd too',
    async () => {
      const subjects = [member('metastore', []), etcdSubject()]
      const { markdown, failures } = await runBench({
        ...smallOptions('CPU cost', 1000),
        subjects,
        brief: true,
      })
      expect(failures).toEqual([])
      expect(markdown.match(/^\| .+\) \| [\d,.]+ \| [\d,.]+ \|/gm)).toHaveLength(14)
    },
    longTestMs,
  )

  test('measures the startup of an empty server', async () => {
    const { markdown } = await smallBench('memory', 'empty server: start to ready', 0)
    expect(figures(markdown)).toEqual([expect.stringMatching(durationCell)])
  })

  test(
    'fills the rows for puts during logins',
    async () => {
      const { markdown, failures } = await smallBench('memory', 'TLS and users: 500 puts', 0)
      expect(failures).toEqual([])
      const cells = figures(markdown)
      expect(cells).toHaveLength(2)
      for (const cell of cells) expect(cell).toMatch(/^[\d,.]+/)
    },
    longTestMs,
  )

  test.each([
    ['50 TLS handshakes', 4],
    ['20,000 watchers that are behind', 5],
  ])(
    'fills the rows beside %s',
    async (rows, count) => {
      const { markdown, failures } = await smallBench('memory', rows, 0)
      expect(failures).toEqual([])
      expect(figures(markdown)).toEqual(Array(count).fill(expect.stringMatching(/^[\d,.]+/)))
    },
    longTestMs,
  )

  test('fails when no row is selected', async () => {
    await expect(smallBench('memory', 'no such row', 400)).rejects.toThrow('no such row')
  })

  test('a server that does not start fails its rows without stopping the run', async () => {
    const { markdown, failures } = await runBench({
      ...smallOptions('empty server: start to ready', 0),
      subjects: [member('broken', ['--no-such-flag']), member('metastore', [])],
    })
    expect(failures).toEqual([expect.stringMatching(/^broken: failed: .*unknown flag/s)])
    expect(markdown).toMatch(/^\| start to ready, empty \(ms\) \| - \| [\d,.]+[ ;]/m)
    expect(markdown).toMatch(/^- broken, start to ready, empty: failed: .*not ready$/m)
  })

  test.each([
    { rows: 'start together', cell: durationCell },
    { rows: 'put, distinct keys', cell: rateCell },
    { rows: 'catch-up', cell: durationCell },
    { rows: 'leader killed', cell: durationCell },
  ])(
    'fills the rows of $rows on three members',
    async ({ rows, cell }) => {
      const { markdown, failures } = await smallBench('memory', `three members: ${rows}`, 0)
      expect(failures).toEqual([])
      const cells = figures(markdown)
      expect(cells.length).toBeGreaterThan(0)
      for (const each of cells) expect(each).toMatch(cell)
    },
    longTestMs,
  )

  test.each([
    { scenario: 'idle', rows: 4 },
    { scenario: 'light', rows: 14 },
    { scenario: 'busy', rows: 14 },
  ])(
    'fills the rows of the $scenario everyday load',
    async ({ scenario, rows }) => {
      const { markdown, failures } = await smallBench('level', `everyday load: ${scenario},`, 0)
      expect(failures).toEqual([])
      const cells = figures(markdown)
      const writes = cells.pop()
      expect(cells).toEqual(Array(rows - 1).fill(expect.stringMatching(/^[\d,.]+$/)))
      expect(writes).toMatch(markdown.includes('no block device') ? /^-$/ : /^[\d,.]+$/)
    },
    longTestMs,
  )

  test(
    'measures the moderate everyday load before and after aging',
    async () => {
      const { markdown, failures } = await runBench({
        ...smallOptions('everyday load: moderate, update p50', 0),
        subjects: [member('metastore', [])],
        agingWrites: 100,
      })
      expect(failures).toEqual([])
      expect(markdown).toContain('update p50 before aging')
      expect(figures(markdown)).toEqual(Array(2).fill(expect.stringMatching(/^[\d,.]+$/)))
    },
    longTestMs,
  )

  test.each([
    { section: 'quiet cluster', always: 7, optional: 10, lack: /: needs cc/ },
    { section: 'busy machine', always: 3, optional: 6, lack: /: needs (kernel|taskset)/ },
  ])(
    'fills the rows of the $section, or says what the machine lacks',
    async ({ section, always, optional, lack }) => {
      const { markdown, failures } = await runBench({
        ...smallOptions(section, 0),
        subjects: [member('metastore', [])],
        agingWrites: 10,
      })
      expect(failures).toEqual([])
      const figure = expect.stringMatching(/^[\d,.]+$/)
      expect(figures(markdown)).toEqual([
        ...Array(always).fill(figure),
        ...Array(optional).fill(lack.test(markdown) ? '-' : figure),
      ])
    },
    longTestMs,
  )

  test(
    'compares the backup and restore of one store with and without encryption',
    async () => {
      const { markdown, failures } = await smallBench('level', 'archived store of 1 MB', 1000)
      expect(failures).toEqual([])
      const restoreCells = figures(markdown).slice(3)
      expect(restoreCells).toEqual(Array(6).fill(expect.stringMatching(/^[\d,.]+/)))
    },
    longTestMs,
  )

  test(
    'slow I/O delays the disk and the peers, or says what the machine lacks',
    async () => {
      const obstacle = await delaysObstacle()
      const { markdown, failures } = await smallBench('level', 'everyday load: slow I/O', 0)
      expect(failures).toEqual([])
      const cells = figures(markdown).map((cell) => Number.parseFloat(cell.replaceAll(',', '')))
      if (obstacle !== undefined) return expect(markdown).toContain('update p50: needs root')
      expect(cells.filter(Number.isFinite)).toHaveLength(16)
      // Only lower bounds, which a busy machine cannot break. The histogram is accurate to 1%.
      const [updateMs, , getMs] = cells
      const [writtenKib, writeMicroseconds, roundTripMicroseconds] = cells.slice(-3)
      expect(updateMs).toBeGreaterThan(2.9)
      expect(getMs).toBeGreaterThan(0.98)
      expect(writtenKib).toBeGreaterThan(2)
      expect(writeMicroseconds).toBeGreaterThan(1960)
      expect(roundTripMicroseconds).toBeGreaterThan(980)
    },
    longTestMs,
  )

  test(
    'counts the cost of a request, or says that it needs perf',
    async () => {
      const { markdown, failures } = await smallBench('memory', 'request cost: unbatched txn', 0)
      expect(failures).toEqual([])
      const cell = markdown.includes('needs perf') ? /^-$/ : /^-?[\d,.]+$/
      expect(figures(markdown)).toEqual(Array(2).fill(expect.stringMatching(cell)))
    },
    longTestMs,
  )

  test(
    'fills the rows for the lag and the restore of archived records',
    async () => {
      const { markdown, failures } = await smallBench('level', 'record lag|record restore', 10_000)
      expect(failures).toEqual([])
      expect(figures(markdown)).toEqual(Array(6).fill(expect.stringMatching(/^-?[\d,.]+/)))
    },
    longTestMs,
  )

  test(
    'fills the rows of the prefix rules',
    async () => {
      const { markdown, failures } = await smallBench('memory', 'prefix rules', 0)
      expect(failures).toEqual([])
      expect(figures(markdown)).toEqual(Array(12).fill(expect.stringMatching(/^[\d,.]+/)))
    },
    longTestMs,
  )

  test('fills the topic creation rows', async () => {
    const { markdown, failures } = await smallBench('level', 'topics: create', 0)
    expect(failures).toEqual([])
    const figure = expect.stringMatching(/^[\d,.]+/)
    expect(figures(markdown)).toEqual([figure, figure])
  })

  test('stops its servers and deletes their data on a signal', async () => {
    await using folder = await temporaryFolder('bench-test')
    await using bench = await StartedProcess.start({
      command: process.execPath,
      args: [
        '--import',
        'tsx',
        program,
        '--no-etcd',
        '--keys',
        '0',
        '--rows',
        'three members: put, distinct keys',
        '--seconds',
        '60',
      ],
      env: { TMPDIR: folder.path },
      readyText: 'Load:',
    })
    await waitFor('three data directories', async () => (await serversIn(folder)).length === 3)
    expect(await bench.stop('SIGINT')).toEqual({ code: 130, signal: null })
    await waitFor('no servers', async () => (await serversIn(folder)).length === 0)
    const left = await readdir(folder.path)
    expect(left.filter((name) => name.startsWith('metastore-'))).toEqual([])
  }, 60_000)

  test(
    'fills every row of the data set',
    async () => {
      const { markdown, failures } = await smallBench('level', 'data set', 400)
      expect(failures).toEqual([])
      const cells = figures(markdown)
      expect(cells.length).toBeGreaterThan(25)
      // At this size, the difference of two memory readings can be negative.
      for (const cell of cells) expect(cell).toMatch(/^-?[\d,.]+/)
    },
    longTestMs,
  )
})

function smallBench(engine: EngineName, rows: string, keys: number) {
  const subjects = [member('metastore', ['--engine', engine])]
  return runBench({ ...smallOptions(rows, keys), subjects })
}

function smallOptions(rows: string, keys: number) {
  return {
    time,
    rounds: 1,
    everyday: { seconds: 1, objects: 100 },
    agingWrites: 0,
    keys,
    rows,
    missedPuts: 200,
    leaderKills: 1,
    retryBudgetMs: 0,
    processes: 1,
    log: () => undefined,
  }
}

/** Returns the processes whose data directory is in the folder. */
async function serversIn({ path }: TemporaryFolder): Promise<string[]> {
  const processes = (await readdir('/proc')).filter((name) => /^\d+$/.test(name))
  const lines = await Promise.all(
    processes.map((pid) => readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '')),
  )
  return lines.filter((line) => line.includes(`--data-dir\0${path}/`))
}

/** The suffix added on a virtual machine with significant CPU steal. */
const stolen = /; \d+ % stolen$/

/** Returns the cells of the only column, top to bottom. */
function figures(markdown: string): string[] {
  return markdown
    .split('\n')
    .filter((line) => line.startsWith('| ') && line.endsWith(' |'))
    .slice(2)
    .map((line) => line.split(' | ')[1]?.replace(/ \|$/, '').replace(stolen, '') ?? '')
}
