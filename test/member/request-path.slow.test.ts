import { readFile } from 'node:fs/promises'
import { Session } from 'node:inspector/promises'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { connect } from '../../src/client/index.js'
import { Metastore } from '../../src/index.js'
import { temporaryFolder } from '../support/temporary-folder.js'
import { projectRoot } from '../tidy/source-tree.js'

/** The files that a section of the architecture page names, in order. */
async function filesNamedIn(section: string): Promise<readonly string[]> {
  const map = await readFile(join(projectRoot, 'docs/internals/architecture.md'), 'utf8')
  const [, text = ''] = map.split(`## ${section}\n`)
  const [body = ''] = text.split('\n## ')
  return [...body.matchAll(/`([\w/-]+\.ts)`/g)].map(([, path = '']) => path)
}

/** The source files in which any function ran during `work`. */
async function filesRunBy(work: () => Promise<unknown>): Promise<ReadonlySet<string>> {
  const session = new Session()
  session.connect()
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false })
    // Discard the coverage collected so far.
    await session.post('Profiler.takePreciseCoverage')
    await work()
    const { result } = await session.post('Profiler.takePreciseCoverage')
    const ran = result.filter(({ functions }) =>
      functions.some(({ ranges }) => ranges.some(({ count }) => count > 0)),
    )
    return new Set(ran.map(({ url }) => url.replace(/^.*\/src\//, '')))
  } finally {
    session.disconnect()
  }
}

test('a put and a range go through the files that the architecture page names', async () => {
  await using folder = await temporaryFolder('path')
  await using server = await Metastore.create({ dataDirectory: folder.path })
  const client = connect(server.endpoints)
  await client.put('key', 'before')
  await client.get('key')
  for (const [section, call] of [
    ['The path of a put', () => client.put('key', 'value')],
    ['The path of a range', () => client.get('key')],
  ] as const) {
    const named = await filesNamedIn(section)
    expect(named.length).toBeGreaterThan(2)
    const ran = await filesRunBy(call)
    expect(named.filter((path) => !ran.has(path))).toEqual([])
  }
  await client.close()
})
