import { createHash } from 'node:crypto'
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { LevelEngine } from '../../src/store/engine/index.js'
import { KeyValueState } from '../../src/store/mvcc/index.js'
import { Command, Stamp } from '../../src/wire/index.js'
import { applyAll } from '../store/mvcc/apply-commands.js'
import { operation } from '../store/mvcc/state-harness.js'
import { temporaryFolder } from '../support/temporary-folder.js'

/** Measures how much revision info adds to LevelDB's tables. */
interface InfoSizeRow {
  readonly name: string
  readonly budgetBytes: number | undefined
  /** Returns bytes per revision. */
  measure(revisions: number): Promise<number>
}

type Client = (index: number) => Pick<Stamp, 'author' | 'address'>

/** A 40-byte certificate name and a full-length IPv6 address. */
const numbered: Client = (index) => ({
  author: `worker-${String(index).padStart(3, '0')}.payments.eu1.example.internal`,
  address: `2001:1db8:85a3:18d3:1319:8a2e:1370:${(0x1000 + index).toString(16)}`,
})

const unrelated: Client = (index) => {
  const digits = createHash('sha256').update(`${index}`).digest('hex')
  return {
    author: digits.slice(0, 40),
    address: `2001:1db8:85a3:18d3${digits.slice(48).replace(/.{4}/g, ':$&')}`,
  }
}

export const infoSizeRows: readonly InfoSizeRow[] = [
  row('1 client', 1, numbered, 32),
  row('1,000 clients in turn, numbered names', 1000, numbered, 32),
  row('32 clients in turn, random names', 32, unrelated, 32),
  row('1,000 clients in turn, random names', 1000, unrelated, undefined),
]

function row(name: string, clients: number, client: Client, budgetBytes?: number): InfoSizeRow {
  const stampAt = (at: number) => Stamp.create({ timeMs: 1.8e12 + at, ...client(at % clients) })
  return {
    name: `revision info: ${name}`,
    budgetBytes,
    async measure(revisions) {
      const without = await tableBytes(revisions, () => undefined)
      return ((await tableBytes(revisions, stampAt)) - without) / revisions
    },
  }
}

async function tableBytes(
  revisions: number,
  stampAt: (at: number) => Stamp | undefined,
): Promise<number> {
  await using folder = await temporaryFolder('bench-info')
  const engine = await LevelEngine.open({ folder: folder.path })
  try {
    const state = await KeyValueState.open(engine)
    for (let at = 0; at < revisions; at++) {
      const put = operation.put(`key-${at}`, 'value', 0n)
      await applyAll(state, Command.create({ ...put, stamp: stampAt(at) }))
    }
    await engine.reclaim()
  } finally {
    await engine.close()
  }
  const tables = (await readdir(folder.path)).filter((name) => name.endsWith('.ldb'))
  const stats = await Promise.all(tables.map((name) => stat(join(folder.path, name))))
  return stats.reduce((sum, { size }) => sum + size, 0)
}
