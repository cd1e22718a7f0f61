import { createHash } from 'node:crypto'
import {
  compressInline,
  encodeBase,
  encodeRun,
  encodeSegment,
  type Point,
  planRestore,
  readCatalogue,
  readEntries,
  snapshotName,
} from '../../../src/archive/format/index.js'
import type { ReadOptions, Target } from '../../../src/archive/target/index.js'
import { MetastoreError } from '../../../src/base/errors/errors.js'

export const hourMs = 3_600_000
export const id = (digit: string) => digit.repeat(16)

/** Entry N makes revision N at hour N. */
export const position = (index: number) => ({
  index,
  term: 1,
  revision: index,
  timeMs: index * hourMs,
})

type BaseOptions = { timeline?: string; hour?: number; database?: Buffer; clusterId?: string }

/** An archive in memory. Writers and timelines are named by one hexadecimal digit. */
export class SampleArchive implements Target {
  readonly files = new Map<string, Buffer>()
  /** The hours of the entries that a wrong clock dated. */
  wrongHours: Record<number, number> = {}
  before: (operation: 'list' | 'delete', name: string) => void = () => {}

  locate = (name = '') => name
  close = () => {}
  size = async (name: string) => this.files.get(name)?.length
  put = async (name: string, bytes: unknown) => void this.files.set(name, bytes as Buffer)

  async get(name: string, { start = 0, length = Infinity }: ReadOptions = {}) {
    const bytes = this.files.get(name)
    if (bytes === undefined) throw new MetastoreError('backup-not-found')
    return bytes.subarray(start, start + length)
  }

  async *stream(name: string) {
    const bytes = await this.get(name)
    for (let at = 0; at < bytes.length; at += 20) yield bytes.subarray(at, at + 20)
  }

  async list(folder: string) {
    this.before('list', folder)
    const prefix = folder === '' ? '' : `${folder}/`
    const inside = [...this.files.keys()].filter((key) => key.startsWith(prefix))
    return [...new Set(inside.map((key) => key.slice(prefix.length).split('/')[0] ?? ''))].sort()
  }

  async delete(name: string) {
    this.before('delete', name)
    this.files.delete(name)
  }

  position(index: number) {
    return { ...position(index), timeMs: (this.wrongHours[index] ?? index) * hourMs }
  }

  base(
    writer: string,
    index: number,
    { timeline = '1', hour = index, database, clusterId = 'c' }: BaseOptions = {},
  ) {
    const snapshot = snapshotName(hour * hourMs)
    const contents = database ?? Buffer.from(`${timeline} ${writer} ${index}`)
    const digest = createHash('sha256').update(contents).digest()
    this.files.set(snapshot, Buffer.concat([contents, digest]))
    const manifest = {
      timeline: id(timeline),
      writer: id(writer),
      clusterId,
      snapshot,
      position: this.position(index),
      sizeBytes: contents.length + 32,
      sha256: digest.toString('hex'),
      hashes: [],
    }
    const { key, bytes } = encodeBase(manifest, Buffer.from('state'))
    this.files.set(key, bytes)
    return { snapshot, key }
  }

  /** Writes a run that is cut at `bounds`, and returns the keys of its segments. */
  async run(
    writer: string,
    bounds: number[],
    { timeline = '1', parent = '', text = '', data = undefined as Buffer | undefined } = {},
  ) {
    const [afterIndex = 0, ...ends] = bounds
    const run = { timeline: id(timeline), writer: id(writer), afterIndex }
    const common = { clusterId: 'c', member: 'm', parent: id(parent) || undefined }
    const files = [encodeRun({ ...run, ...common, after: this.position(afterIndex) })]
    for (const [at, end] of ends.entries()) {
      const start = bounds[at] ?? 0
      const entries = range(start + 1, end).map((index) => ({
        index,
        term: 1,
        data: data ?? Buffer.from(`${text}${index}`),
      }))
      const segment = {
        run,
        after: this.position(start),
        last: this.position(end),
        entries,
        hashes: [
          { kind: 'keys' as const, index: end, revision: end, compactRevision: 0, hash: at },
        ],
      }
      files.push(await encodeSegment(segment, compressInline))
    }
    for (const { key, bytes } of files) this.files.set(key, bytes)
    return files.slice(1).map(({ key }) => key)
  }

  flip(key = '', at = -1) {
    const bytes = Buffer.from(this.files.get(key) ?? '')
    const offset = at < 0 ? bytes.length + at : at
    bytes.writeUInt8(bytes.readUInt8(offset) ^ 2, offset)
    this.files.set(key, bytes)
  }

  /** Returns the index of the base, followed by the entries that are read on top of it. */
  async restore(point: Point | number = { kind: 'latest' }, timeline?: string) {
    const wanted =
      typeof point === 'number' ? { kind: 'revision' as const, revision: point } : point
    const plan = planRestore(await readCatalogue(this), wanted, timeline)
    const [base] = plan.bases
    if (base === undefined) throw new Error('the plan has no base')
    const read = [`[${base.position.index}]`]
    for await (const { entries } of readEntries(this, plan, base)) {
      read.push(...entries.map(({ data }) => String(data)))
    }
    return read.join(' ')
  }

  async periods() {
    return (await readCatalogue(this)).timelines.map(({ periods }) =>
      periods.map(({ first, last }) => `${first.index}-${last.index}`).join(' '),
    )
  }
}

export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
}
