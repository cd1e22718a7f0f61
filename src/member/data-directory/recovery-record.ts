import { join } from 'node:path'
import * as v from 'valibot'
import {
  type Fork,
  forkSchema,
  historySchema,
  idSchema as id,
  positionSchema,
} from '../../archive/format/index.js'
import { Mutex } from '../../base/async/mutex.js'
import { readWholeFile, replaceFile } from '../../base/disk/file-system.js'
import { parseJson } from '../../base/encoding/parse-json.js'
import { invariant, MetastoreError } from '../../base/errors/errors.js'
import { currentFormat } from '../../base/formats.js'
import { withHexIds } from '../../base/ids.js'
import { advise } from '../../domain/remedies/advise.js'
import { migrateRecoveryRecord } from '../migrations/recovery-v1.js'
import { recoveryRecordName } from './entries.js'
import { hexId, newerRecordProblem } from './json-record.js'
import { type DirectoryLocation, unusable, withReason } from './location.js'

const urls = v.pipe(v.array(v.string()), v.readonly())

const swapSchema = v.object({
  /** The data to move in: a staged restore, or the number of a copy that was set aside. */
  from: v.optional(v.union([v.literal('staged'), v.number()])),
  /** Whether the old data has moved out, so that everything in the directories is new. */
  isCleared: v.boolean(),
})

const common = {
  clusterId: id,
  /** False until `metastore recover` has finished. No member starts meanwhile. */
  isReady: v.boolean(),
  /** Whether the operator has named the source. */
  isDeliberate: v.optional(v.boolean(), false),
  /** Whether the directories hold anything but the member's own data by now. */
  isMoved: v.boolean(),
  /** That data as `recover` found it, and the number of its copy once it is set aside. */
  own: v.optional(
    v.object({ history: historySchema, isForced: v.boolean(), copy: v.optional(v.number()) }),
  ),
  swap: v.optional(swapSchema),
}

const seedSchema = v.object({
  ...common,
  kind: v.literal('seed'),
  id: hexId,
  memberId: id,
  source: v.picklist(['local', 'backup', 'snapshot']),
  /**
   * - `prepared`: no start has changed the data.
   * - `forcing`: the other members may have been removed.
   * - `serving`: clients may have been served, so no member is removed any more.
   * - `done`: the partitions are claimed too, and other members can join.
   */
  stage: v.picklist(['prepared', 'forcing', 'serving', 'done']),
  position: positionSchema,
  highest: v.object({ revision: v.number(), term: v.number() }),
  /** Ends with this recovery's fork. */
  ancestry: v.pipe(v.array(forkSchema), v.nonEmpty(), v.readonly()),
  /** The newest users and roles, until the data has it: an `Access` message, with password hashes. */
  access: v.optional(v.pipe(v.string(), v.base64())),
  /** Whether the backup has a claim for this recovery. */
  isClaimed: v.boolean(),
  /** The other members of the old cluster, until they have joined. */
  formerMembers: v.array(v.object({ id, name: v.string(), peerUrls: urls })),
})

const joinSchema = v.object({
  ...common,
  kind: v.literal('join'),
  peerUrls: urls,
  /** Whether no cluster was running yet. */
  awaitsSeed: v.optional(v.boolean(), false),
})
const schema = v.variant('kind', [seedSchema, joinSchema])

export type Swap = v.InferOutput<typeof swapSchema>
export type SeedRecord = Readonly<v.InferOutput<typeof seedSchema>>
export type JoinRecord = Readonly<v.InferOutput<typeof joinSchema>>
/** What `metastore recover` has left for the member's next start. */
export type RecoveryRecord = SeedRecord | JoinRecord

/** The fork with which this recovery begins. */
export function forkOf({ ancestry }: SeedRecord): Fork {
  const fork = ancestry.at(-1)
  invariant(fork !== undefined, 'a prepared seed has a fork')
  return fork
}

/** Whether the member is a seed that has never served. */
export function isUnstartedSeed(
  record: RecoveryRecord | undefined,
): record is SeedRecord & { readonly stage: 'prepared' | 'forcing' } {
  return record?.kind === 'seed' && (record.stage === 'prepared' || record.stage === 'forcing')
}

/** Returns the record, unless a start has already carried it out. */
export async function readRecoveryRecord(
  location: DirectoryLocation,
): Promise<RecoveryRecord | undefined> {
  const { record } = await RecoveryFile.open(location)
  return record?.kind === 'join' || isUnstartedSeed(record) ? record : undefined
}

/** A data directory's recovery record. Only the holder of the directory's lock may change it. */
export class RecoveryFile {
  record: RecoveryRecord | undefined
  readonly path: string
  readonly #location: DirectoryLocation
  readonly #writes = new Mutex()

  private constructor(location: DirectoryLocation) {
    this.#location = location
    this.path = join(location.dataDirectory, recoveryRecordName)
  }

  /** @throws MetastoreError `data-directory-unusable` or `program-too-old` */
  static async open(location: DirectoryLocation): Promise<RecoveryFile> {
    const file = new RecoveryFile(location)
    file.record = await withReason(location, () => file.#read())
    return file
  }

  get seed(): SeedRecord | undefined {
    return this.record?.kind === 'seed' ? this.record : undefined
  }

  /** A member that waits holds no lock, so `recover` may have run meanwhile. */
  async requireUnchanged(): Promise<void> {
    const { record } = await RecoveryFile.open(this.#location)
    const [now, before] = [record, this.record].map((each) => each && encode(each).toString())
    if (now === before) return
    throw unusable(this.#location, 'a recovery ran while this member was starting; start it again')
  }

  /** Takes effect once it is durable. Undefined removes the file. */
  write(record: RecoveryRecord | undefined): Promise<void> {
    return this.#writes.run(() => this.#store(record))
  }

  updateSeed(change: (seed: SeedRecord) => Partial<SeedRecord>): Promise<void> {
    return this.#writes.run(async () => {
      const { seed } = this
      if (seed !== undefined) await this.#store({ ...seed, ...change(seed) })
    })
  }

  async #read(): Promise<RecoveryRecord | undefined> {
    const files = this.#location.disk.fileSystem
    if (!(await files.exists(this.path))) return undefined
    const json = parseJson((await readWholeFile(files, this.path)).toString())
    const newer = newerRecordProblem(json, this.path, 'recoveryRecord')
    if (newer !== undefined)
      throw new MetastoreError('program-too-old', `the data directory ${newer}`)
    const parsed = v.safeParse(schema, migrateRecoveryRecord(json))
    if (parsed.success) return parsed.output
    throw unusable(
      this.#location,
      `${recoveryRecordName} is damaged; ${advise('delete-recovery-record')}`,
    )
  }

  async #store(record: RecoveryRecord | undefined): Promise<void> {
    const { disk, dataDirectory } = this.#location
    await withReason(this.#location, async () => {
      if (record !== undefined) return replaceFile(disk.fileSystem, this.path, encode(record))
      await disk.fileSystem.remove(this.path)
      await disk.fileSystem.syncDirectory(dataDirectory)
    })
    this.record = record
  }
}

function encode(record: RecoveryRecord): Buffer {
  const json = { formatVersion: currentFormat('recoveryRecord'), ...record }
  return Buffer.from(`${JSON.stringify(json, withHexIds, 2)}\n`)
}
