import { EventEmitter } from 'node:events'
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { readCatalogue, snapshotName, writeCurrent } from '../../../../src/archive/format/index.js'
import { openTarget } from '../../../../src/archive/target/index.js'
import { runCommand } from '../../../../src/cli/command.js'
import { freePorts } from '../../../../src/embed/testing/free-ports.js'
import { Command, CompactionRequest, PutRequest } from '../../../../src/wire/index.js'
import { ArchivedState, at } from '../../../archive/archived-state.js'
import { runLine } from '../../../support/run-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'

const timeOf = (revision: number) => Date.UTC(2026, 0, 1, 0, 0, revision)

/** Revision N sets app/port to N. Bases are at revisions 2 and 5, and 3 to 7 have a segment each. */
async function start() {
  const folder = await temporaryFolder('archive-commands')
  const [url, temporary] = [join(folder.path, 'archive'), join(folder.path, 'tmp')]
  await mkdir(temporary)
  vi.stubEnv('TMPDIR', temporary)
  onTestFinished(async () => {
    vi.unstubAllEnvs()
    await folder.remove()
  })
  const archived = await ArchivedState.open(await openTarget(url))
  const segments: string[] = []
  const bases: string[] = []
  for (let revision = 2; revision <= 7; revision++) {
    const put = PutRequest.create({
      key: Buffer.from('app/port'),
      value: Buffer.from(`${revision}`),
    })
    await archived.apply(at(timeOf(revision), Command.create({ put })))
    const compaction = Command.create({ compaction: CompactionRequest.create({ revision }) })
    segments[revision] = join(url, await archived.segment(...(revision === 4 ? [compaction] : [])))
    if (revision === 2 || revision === 5) bases.push(join(url, await archived.base()))
  }
  const run = async (line: string, onTerminal?: (process: EventEmitter, text: string) => void) => {
    const result = { code: 0, out: '', err: '' }
    const onError = (text: string) => {
      result.err += text
      onTerminal?.(process, text)
    }
    const process = Object.assign(new EventEmitter(), {
      argv: ['node', 'metastore', ...line.replace('URL', url).split(' ')],
      env: {},
      stdout: { write: (text: string) => (result.out += text) },
      stderr: { write: onError, isTTY: onTerminal !== undefined },
    })
    result.code = await runCommand(process as never)
    expect(await readdir(temporary)).toEqual([])
    return result
  }
  return { url, archived, segments, bases, run }
}

test('lists periods and gaps, with points that can be read as printed', async () => {
  const { run, segments } = await start()
  expect(await run('snapshot list URL --verify')).toMatchObject({
    code: 0,
    err: '',
    out: expect.stringContaining(
      '1 period and 2 snapshots: 4 recorded hashes matched, no problems',
    ),
  })
  await rm(segments[4] ?? '')
  const { code, out } = await run('snapshot list URL')
  const rows = out
    .split('\n')
    .slice(2, -1)
    .map((line) => line.split(/ +/))
  expect([code, ...rows.map(([kind, from, , to]) => `${kind} ${from} ${to}`)]).toEqual([
    0,
    'period 2 3',
    'gap 3 5',
    'period 5 7',
  ])
  for (const [, from, fromTime, to, toTime] of rows.filter(([kind]) => kind === 'period')) {
    for (const [point, value] of [
      [from, from],
      [fromTime, from],
      [to, to],
      [toTime, to],
    ]) {
      const exported = await run(`export app/port --format raw --from URL --at ${point}`)
      expect(exported).toEqual({ code: 0, out: value, err: '' })
    }
  }
  expect(await run('export app/ --from URL --at 4')).toMatchObject({
    code: 1,
    out: '',
    err: expect.stringMatching(/gap.*revision 3/),
  })
  const verified = await run('snapshot list URL --verify --json')
  expect([verified.code, JSON.parse(verified.out)]).toMatchObject([
    1,
    {
      timelines: [{ gaps: [{ after: { revision: 3 }, before: { revision: 5 } }] }],
      problems: [expect.stringContaining('gap between revision 3')],
    },
  ])
})

test('marks the current timeline, and verifies that a restore can choose it', async () => {
  const { run, url } = await start()
  const target = await openTarget(url)
  const [{ id }] = (await readCatalogue(target)).timelines
  const { out } = await run('snapshot list URL')
  await writeCurrent(target, { timeline: id, passedOver: [] })
  expect((await run('snapshot list URL')).out).toBe(`${out}\ncurrent timeline: ${id}\n`)
  expect(await run('snapshot list URL --verify')).toMatchObject({ code: 0 })
  await writeCurrent(target, { timeline: 'gone', passedOver: [id] })
  expect(await run('snapshot list URL --verify')).toMatchObject({
    code: 1,
    err: expect.stringContaining('the current timeline gone cannot be restored automatically'),
  })
})

/** `recover` for a member at a port of its own. */
async function recoverLine(dataDirectory: string): Promise<string> {
  const [port] = await freePorts(1)
  return `recover --from URL --data-dir ${dataDirectory} --initial-advertise-peer-urls http://127.0.0.1:${port}`
}

test('a dry run of a restore writes nothing', async () => {
  const { run, url } = await start()
  const files = () => readdir(join(url, '..'), { recursive: true })
  const before = await files()
  const line = `${await recoverLine(`${url}-data`)} --dry-run`
  for (const to of ['', ' --to 3']) expect(await run(line + to)).toMatchObject({ code: 0, err: '' })
  expect(await files()).toEqual(before)
})

test.each([
  ['--from a --to 15m --timeline 1 --name b', '--from a --to 15m --timeline 1 --name b'],
  ['--from a --bump-revision 0 --json --dry-run', '--from a --dry-run'],
  ['--from backup', '--from ./backup'],
  ['--from a --backup-key-file=none', '--from a --backup-key-file none'],
  ['file.db --to 3', '--from BACKUP_URL --to 3'],
])('snapshot restore %s names the matching recover command', async (given, matching) => {
  const { code, err } = await runLine(`snapshot restore ${given}`, {})
  expect([code, err]).toEqual([2, expect.stringContaining(`: metastore recover ${matching}\n`)])
})

test('--verify reports every problem', async () => {
  const { run, url, segments, bases } = await start()
  const plain = join(url, snapshotName(timeOf(9)))
  const damaged = [bases[1], segments[3], segments[4], segments[7], plain] as string[]
  for (const path of damaged) await writeFile(path, 'damaged')
  const { code, out } = await run('snapshot list URL --verify --json')
  expect([code, JSON.parse(out).problems]).toEqual([
    1,
    damaged.map((path) => expect.stringContaining(path.slice(url.length + 1))),
  ])
})

test('--verify compares the replay with a later base', async () => {
  const { run, archived } = await start()
  const put = PutRequest.create({ key: Buffer.from('app/port') })
  await archived.segment(at(timeOf(8), Command.create({ put })))
  const recorded = await archived.hashAll()
  archived.hashAll = async () => ({ ...recorded, hash: 1 })
  await archived.base()
  const { code, out, err } = await run('snapshot list URL --verify')
  expect(code).toBe(1)
  expect(out).toContain(': 4 recorded hashes matched, 2 problems')
  expect(err).toMatch(/but the cluster recorded 1; .*revision 5/)
})

test('exports compacted configuration in any format', async () => {
  const { run, url } = await start()
  expect(JSON.parse((await run('export app/ --from URL')).out)).toMatchObject({
    revision: 7,
    entries: [{ key: 'app/port', value: '7' }],
  })
  expect((await run('export app/ --from URL --at 3 --format toml --typed')).out).toBe('port = 3\n')
  const written = await run(`export app/ --from URL --at 2 --format env --output ${url}.env`)
  expect([written.code, await readFile(`${url}.env`, 'utf8')]).toEqual([0, 'PORT=2\n'])
})

test('exports a revision from before the oldest snapshot, if that has its history', async () => {
  const { run, url, segments, bases } = await start()
  const manifests = (await readdir(join(url, 'continuous'))).filter((name) =>
    name.endsWith(`${basename(bases[0])}.base`),
  )
  const expired = [bases[0], ...manifests.map((name) => join(url, 'continuous', name))]
  for (const path of [...expired, ...segments.slice(2, 6)]) await rm(path)
  const exportAt = (point: number) => run(`export app/port --format raw --from URL --at ${point}`)
  expect(await exportAt(4)).toEqual({ code: 0, out: '4', err: '' })
  expect(JSON.parse((await run('export app/ --from URL --at 4')).out)).toMatchObject({
    revision: 4,
    entries: [{ key: 'app/port', value: '4' }],
  })
  expect(await exportAt(3)).toEqual({
    code: 1,
    out: '',
    err: expect.stringContaining('the first point that can be restored is revision 5'),
  })
})

test("exports a past time after the archive's end with a notice, unless there is a gap", async () => {
  const { run, segments } = await start()
  const exportAt = (point: string) => run(`export app/port --format raw --from URL --at ${point}`)
  const failure = (text: string) => ({ code: 1, out: '', err: expect.stringContaining(text) })
  expect(await exportAt('2026-01-02')).toEqual({
    code: 0,
    out: '7',
    err: expect.stringContaining('the archive ends at revision 7 '),
  })
  expect(await exportAt('2999-01-01')).toEqual(failure('is in the future'))
  expect(await exportAt('8')).toEqual(failure('is not in the archive'))
  await rm(segments[6] ?? '')
  expect(await exportAt('2026-01-02')).toEqual(failure('has a gap'))
})

test.each(['export app/ --from URL --at 4', 'snapshot list URL --verify'])(
  'Ctrl-C leaves no temporary files: %s',
  async (line) => {
    const { run } = await start()
    const { code, err } = await run(line, (process, text) => {
      if (/\d%/.test(text)) process.emit('SIGINT')
    })
    expect([code, err]).toEqual([1, expect.stringMatching(/metastore: interrupted by SIGINT\n$/)])
  },
)

test('rejects wrong locations and flags', async () => {
  const { run, bases } = await start()
  for (const [line, code, message] of [
    ['snapshot list URL/\x1b[2J', 1, 'no such directory'],
    ['snapshot list URL/continuous', 1, 'as --backup-directory'],
    [`snapshot list ${bases[0]}`, 1, 'not a directory'],
    ['export a --from URL --timeline 12', 2, 'no timeline "12"'],
    ['export a --from URL --endpoints a', 2, '--endpoints cannot be used with --from'],
    ['export a --from URL --watch --output f', 2, '--watch cannot be used with --from'],
    ['export a --timeline 12', 2, '--timeline requires --from'],
  ] as const) {
    const result = await run(line)
    expect(result).toEqual({ code, out: '', err: expect.stringContaining(message) })
    expect(result.err).not.toContain('\x1b')
  }
})

test('a restore shows each step on a terminal, and then clears the line', async () => {
  const { run, url } = await start()
  const { code, err } = await run(`${await recoverLine(`${url}-a`)} --yes`, () => {})
  const finished = [...err.matchAll(/\r(\w+) \[#{20}\] 100%/g)].map(([, step]) => step)
  expect([code, finished.slice(0, 3)]).toEqual([0, ['verifying', 'loading', 'replaying']])
  expect(err).toContain('replaying [##########----------] 50%')
  expect(err).toContain('\rrestoring [')
  expect(err.endsWith('\r\x1b[K')).toBe(true)
  expect((await run(`${await recoverLine(`${url}-b`)} --yes`)).err).toBe('')
})
