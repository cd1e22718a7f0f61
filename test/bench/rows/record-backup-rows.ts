import { randomBytes } from 'node:crypto'
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { decodeRecordFile } from '../../../src/archive/format/records/record-files.js'
import { partitionOf } from '../../../src/topics/controller/metadata/metadata-schema.js'
import { AdminService, KvService, TopicsService } from '../../../src/wire/generated/services.js'
import {
  AppendRequest,
  CreateTopicRequest,
  GetClusterStatusRequest,
  PutRequest,
} from '../../../src/wire/index.js'
import { seaweedObstacle } from '../../s3/seaweed.js'
import { archivedThrough } from '../../support/archive-progress.js'
import { RawClient } from '../../support/raw-client.js'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { waitFor } from '../../support/wait-for.js'
import type { BenchSubject } from '../bench-subjects.js'
import { requestKinds, startCountedS3 } from '../counted-s3.js'
import { type Group, type Setup, standalone } from '../group.js'
import { durationMs, type Measurement, median, medianOf, type Step } from '../measurement.js'
import { backupFlags, hasFlag, measureRestore } from './backup-rows.js'
import { ThreeMembers } from './three-members.js'
import { appendSteps, createTopic, leaderOf } from './topic-rows.js'

const topic = 'orders'
const timeoutMs = 120_000
const recordBytes = 1000
const appendsPerSecond = 100

/** A million keys stand for restores of 100 MB and 1 GB. */
export function recordBackupGroups(keys: number): Group[] {
  const obstacle = (subject: BenchSubject) =>
    hasFlag(subject, '--backup-continuous') ? undefined : 'no continuous backup'
  const steps = [lagStep, ...appendSteps.map(comparedStep), restoreStep([keys * 100, keys * 1000])]
  return [
    { ...standalone(steps), obstacle },
    { ...standalone([requestStep]), obstacle: (subject) => obstacle(subject) ?? seaweedObstacle() },
  ]
}

/** Compares acknowledgements with the times of the files, so it does not rely on the lag that members report. */
const lagStep: Step<Setup> = {
  rows: [
    { name: 'record lag, load over 100 partitions', unit: 'MB/s' },
    { name: 'record lag, median', unit: 's' },
    { name: 'record lag, maximum', unit: 's' },
  ],
  async measure(setup, { measureSeconds }) {
    await using members = await startWith(setup, backupFlags(setup.folder))
    const leaders = await createPartitions(members)
    const startMs = Date.now()
    const ackedMs = await appendSteadily(leaders, 5, measureSeconds)
    const rate = (ackedMs.flat().length * recordBytes) / 1000 / (Date.now() - startMs)
    await caughtUp(leaders[0])
    const lags = await lagsIn(join(setup.folder, 'archive'), ackedMs)
    return [rate, median(lags), lags.reduce((a, b) => Math.max(a, b))].map((figure) => ({ figure }))
  },
}

/** Returns each record's lag in seconds. */
async function lagsIn(archive: string, ackedMs: readonly number[][]): Promise<number[]> {
  const lags = ackedMs.map((times) => times.map(() => Number.POSITIVE_INFINITY))
  for (const key of await readdir(archive, { recursive: true })) {
    if (!/-records-.*\.seg$/.test(key)) continue
    const path = join(archive, key)
    // The rename that publishes a file sets this time.
    const { ctimeMs } = await stat(path)
    const { chunks } = decodeRecordFile({ key, bytes: await readFile(path) })
    for (const { groupId, offset, endOffset } of chunks) {
      const [own, times] = [lags[partitionOf(groupId)], ackedMs[partitionOf(groupId)]]
      for (let at = offset; at < endOffset; at++)
        own[at] = Math.min(own[at], (ctimeMs - times[at]) / 1000)
    }
  }
  if (!lags.flat().every(Number.isFinite))
    throw new Error('the backup reports no lag, but lacks records')
  return lags.flat()
}

/** Measures in the order without, with, with, without, which cancels a steady drift of the machine. */
function comparedStep(step: Step<ThreeMembers>): Step<Setup> {
  const [{ name, unit }] = step.rows
  return {
    rows: [
      { name: `${name}, without a backup`, unit },
      { name: `${name}, with a backup`, unit },
      { name: `${name}, rate that remains`, unit: '%' },
      { name: `${name}, backup catch-up afterwards`, unit: 'ms' },
    ],
    async measure(setup, time) {
      const [without, archived, catchUps]: Measurement[][] = [[], [], []]
      for (const rates of [without, archived, archived, without]) {
        await using folder = await temporaryFolder('bench')
        const flags = rates === archived ? backupFlags(folder.path) : []
        await using members = await startWith({ ...setup, folder: folder.path }, flags)
        rates.push(...((await step.measure(members, time)) as Measurement[]))
        // A writer that falls behind would cost less.
        const client = members.clientOf(members.running[0])
        if (rates === archived) catchUps.push({ figure: await durationMs(() => caughtUp(client)) })
      }
      const remaining = (100 * medianOf(archived).figure) / medianOf(without).figure
      return [medianOf(without), medianOf(archived), { figure: remaining }, medianOf(catchUps)]
    },
  }
}

const requestStep: Step<Setup> = {
  rows: [
    'idle',
    'ten puts per second',
    '5 MB/s over 100 partitions',
    '100 idle partitions',
  ].flatMap((load) =>
    requestKinds.map((kind) => ({ name: `S3 requests, ${load}, ${kind}`, unit: 'per minute' })),
  ),
  async measure(setup, { measureSeconds }) {
    await using s3 = await startCountedS3()
    await using members = await startWith(setup, [
      '--backup-directory',
      s3.url,
      '--backup-continuous',
    ])
    const client = members.clientOf(members.running[0])
    const ratesDuring = async (work: () => Promise<unknown>) => {
      await caughtUp(client)
      s3.takeRequests()
      const tookMs = await durationMs(work)
      await caughtUp(client)
      const byKind = Object.groupBy(s3.takeRequests(), (kind) => kind)
      return requestKinds.map((kind) => ({
        figure: ((byKind[kind]?.length ?? 0) * 60_000) / tookMs,
      }))
    }
    const idle = () => pause(measureSeconds * 1000)
    // The requests that follow the first snapshot are not those of an idle cluster.
    await idle()
    const rates = await ratesDuring(idle)
    rates.push(...(await ratesDuring(() => putSteadily(client, measureSeconds))))
    const leaders = await createPartitions(members)
    rates.push(...(await ratesDuring(() => appendSteadily(leaders, 5, measureSeconds))))
    return [...rates, ...(await ratesDuring(idle))]
  },
}

async function putSteadily(client: RawClient, seconds: number): Promise<void> {
  for (let put = 0; put < seconds * 10; put++) {
    const request = PutRequest.create({ key: Buffer.from('key'), value: randomBytes(256) })
    await Promise.all([client.call(KvService.put, request), pause(100)])
  }
}

/** Restores one archive as it reaches each size in bytes. Its only snapshot is that of the empty store. */
function restoreStep(sizes: readonly [number, number]): Step<Setup> {
  const partitions = 10
  return {
    rows: [
      ...sizes.map((size) => ({
        name: `record restore, peak memory for ${size / 1e6} MB`,
        unit: 'MiB',
      })),
      { name: 'record restore, peak memory ratio', unit: '×' },
    ],
    async measure({ subject, folder }) {
      const records = randomRecords(100)
      const creation = CreateTopicRequest.create({ name: topic, partitions, replicationFactor: 1 })
      let bytes = 0
      const fillTo = async (size: number) => {
        const flags = backupFlags(folder)
        const server = await subject.start(folder, { flags })
        const client = new RawClient(server.endpoint)
        try {
          await archivedThrough(server.endpoint)
          if (bytes === 0) await client.call(TopicsService.createTopic, creation)
          for (; bytes < size; bytes += partitions * records.length * recordBytes)
            await Promise.all(
              Array.from({ length: partitions }, (_, at) => append(client, at, records)),
            )
          await caughtUp(client)
          return await archivedThrough(server.endpoint)
        } finally {
          client.close()
          await server.stop()
        }
      }
      const peaks: Measurement[] = []
      for (const size of sizes) {
        const revision = await fillTo(size)
        const [, peak] = await measureRestore(subject, folder, revision)
        await removeRestored(join(folder, `at-${revision}`), size)
        peaks.push(peak)
      }
      return [...peaks, { figure: peaks[1].figure / peaks[0].figure }]
    },
  }
}

/** @throws Error if the directory is too small to hold the records */
async function removeRestored(directory: string, size: number): Promise<void> {
  let bytes = 0
  for (const name of await readdir(directory, { recursive: true }))
    bytes += (await stat(join(directory, name))).size
  if (bytes < size) throw new Error(`restored ${bytes} of ${size} bytes`)
  await rm(directory, { recursive: true })
}

/** With backup flags, resolves once the archive has begun. */
async function startWith({ subject, ...setup }: Setup, flags: string[]): Promise<ThreeMembers> {
  const members = await ThreeMembers.start({
    ...setup,
    subject: {
      ...subject,
      startOneOf: (specs, spec) => subject.startOneOf(specs, spec, { flags }),
    },
  })
  try {
    if (flags.length > 0) await archivedThrough(members.running[0].endpoint)
    return members
  } catch (error) {
    await members[Symbol.asyncDispose]()
    throw error
  }
}

/** Returns a client of each partition's leader. */
async function createPartitions(members: ThreeMembers): Promise<RawClient[]> {
  const partitions = await createTopic(members, topic, 100)
  return partitions.map((partition) => members.clientOf(leaderOf(members, partition)))
}

/** Appends to the partitions in turn. Returns when each record was acknowledged, by partition. */
function appendSteadily(
  leaders: readonly RawClient[],
  megabytesPerSecond: number,
  seconds: number,
): Promise<number[][]> {
  const records = randomRecords((megabytesPerSecond * 1e6) / appendsPerSecond / recordBytes)
  const startMs = performance.now()
  const appending = leaders.map(async (client, partition) => {
    const ackedMs: number[] = []
    for (let turn = partition; turn < seconds * appendsPerSecond; turn += leaders.length) {
      await pause(Math.max(0, startMs + (turn * 1000) / appendsPerSecond - performance.now()))
      await append(client, partition, records)
      ackedMs.push(...records.map(() => Date.now()))
    }
    return ackedMs
  })
  return Promise.all(appending)
}

function randomRecords(length: number): Buffer[] {
  return Array.from({ length }, () => randomBytes(recordBytes))
}

function append(client: RawClient, partition: number, records: readonly Buffer[]) {
  return client.call(
    TopicsService.append,
    AppendRequest.create({ topic, partition, records }),
    timeoutMs,
  )
}

function caughtUp(client: RawClient): Promise<void> {
  const hasNoLag = async () => {
    const { members } = await client.call(
      AdminService.getClusterStatus,
      GetClusterStatusRequest.create(),
    )
    return members.some(({ archive }) => archive?.writing && archive.lagMs === 0)
  }
  return waitFor('the backup has no lag', hasNoLag, timeoutMs)
}
