import { type ChildProcess, type ExecFileException, execFile } from 'node:child_process'
import { createReadStream, existsSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { temporaryFolder } from '../../support/temporary-folder.js'
import { cpuTimeMs, mainThreadTimeMs } from '../cpu-time.js'
import type { Measurement, RunTime } from '../measurement.js'
import { steadyRate } from '../steady-rate.js'
import { type CallAccess, FrameConnection } from './frame-connection.js'
import { Latencies } from './latencies.js'

const run = promisify(execFile)
/** Keeps the request log off the disk that the servers sync to. */
const memoryFolder = '/dev/shm'
const graceSeconds = 30
const grpcHeaderBytes = 5
const tab = 0x09
const newLine = 0x0a
const zero = 0x30

export interface H2loadOptions extends RunTime, CallAccess {
  readonly port: number
  /** The processes whose CPU time is measured. */
  readonly pids: readonly number[]
  readonly path: string
  readonly message: Buffer
  readonly connections: number
  readonly streams: number
}

/** Like {@link h2loadOnce}, once the rate is steady. */
export function h2load(options: H2loadOptions): Promise<Measurement> {
  return steadyRate(options, (time) => h2loadOnce({ ...options, ...time }))
}

/**
 * Measures throughput, latencies and CPU time with h2load.
 * @throws Error on HTTP failures, or if the total response size is too small, which indicates gRPC
 * failures
 */
export async function h2loadOnce(options: H2loadOptions): Promise<Measurement> {
  const length = Buffer.alloc(grpcHeaderBytes)
  length.writeUInt32BE(options.message.length, 1)
  const body = Buffer.concat([length, options.message])
  const flags = [
    '-H',
    'content-type: application/grpc',
    '-H',
    'te: trailers',
    ...(options.token === undefined ? [] : ['-H', `token: ${options.token}`]),
  ]
  return drive(options, body, flags, await oneResponseBytes(options))
}

/** Like {@link h2load}, for JSON over HTTP/1.1, where the HTTP status indicates failure. */
export function h2loadJson(options: H2loadOptions): Promise<Measurement> {
  return steadyRate(options, (time) => h2loadJsonOnce({ ...options, ...time }))
}

export function h2loadJsonOnce(options: H2loadOptions): Promise<Measurement> {
  return drive(options, options.message, ['--h1'], 0)
}

async function drive(
  options: H2loadOptions,
  body: Buffer,
  flags: readonly string[],
  responseBytes: number,
): Promise<Measurement> {
  await using folder = await temporaryFolder(
    'bench',
    existsSync(memoryFolder) ? memoryFolder : undefined,
  )
  const bodyFile = join(folder.path, 'message')
  const log = join(folder.path, 'log')
  await writeFile(bodyFile, body)
  const args = [
    '-c',
    `${options.connections}`,
    '-m',
    `${options.streams}`,
    '-D',
    `${Math.round(options.measureSeconds * 1000)}ms`,
    `--warm-up-time=${Math.round(options.warmUpSeconds * 1000)}ms`,
    '-d',
    bodyFile,
    ...flags,
    `--log-file=${log}`,
    `${options.tls ? 'https' : 'http'}://127.0.0.1:${options.port}${options.path}`,
  ]
  const timeout = Math.ceil(options.warmUpSeconds + options.measureSeconds + graceSeconds) * 1000
  const running = run('h2load', args, { timeout })
  const [{ stdout }, [from, to]] = await Promise.all([
    running.catch(explainTimeout),
    cpuReadings(running.child, options.pids),
  ])
  const figure = readReport(stdout, responseBytes)
  if (from === undefined || to === undefined)
    throw new Error(`h2load printed no phases:\n${stdout}`)
  const latencies = await readLog(createReadStream(log))
  return {
    figure,
    latency: latencies.summary(),
    operations: latencies.count,
    cpuMs: (to.cpuMs - from.cpuMs) / latencies.count,
    mainThreadMs: (to.mainThreadMs - from.mainThreadMs) / latencies.count,
  }
}

/** h2load never exits if a connection is still being established when its time is up. */
function explainTimeout(error: ExecFileException): never {
  throw error.killed
    ? new Error('h2load did not exit: raise --warm-up so that it can connect')
    : error
}

/** Reads CPU times when h2load starts and stops measuring, which leaves out the TLS handshakes. */
async function cpuReadings({ stdout }: ChildProcess, pids: readonly number[]) {
  if (stdout === null) return []
  const readings = []
  for await (const line of createInterface(stdout)) {
    if (!line.startsWith('Main benchmark duration is')) continue
    readings.push({ cpuMs: cpuTimeMs(...pids), mainThreadMs: mainThreadTimeMs(...pids) })
  }
  return readings
}

/**
 * Reads the third column of h2load's log: the latency in microseconds of each request after the
 * warm-up.
 */
export async function readLog(log: AsyncIterable<Buffer>): Promise<Latencies> {
  const latencies = new Latencies()
  let column = 0
  let microseconds = 0
  for await (const bytes of log) {
    for (const byte of bytes) {
      if (byte === tab) column++
      else if (byte === newLine) {
        latencies.record(microseconds / 1000)
        column = 0
        microseconds = 0
      } else if (column === 2) microseconds = microseconds * 10 + byte - zero
    }
  }
  return latencies
}

function readReport(report: string, responseBytes: number): number {
  const rate = /finished in [^,]+, ([\d.]+) req\/s/.exec(report)?.[1]
  const bad = /(\d+) failed, (\d+) errored, (\d+) timeout/.exec(report)
  const done = /(\d+) done/.exec(report)?.[1]
  const data = /\((\d+)\) data/.exec(report)?.[1]
  if (rate === undefined || bad === null) throw new Error(`h2load printed no results:\n${report}`)
  const [, failed, errored, timedOut] = bad.map(Number)
  if (failed || errored || timedOut) throw new Error(`h2load had failures:\n${report}`)
  // A failed gRPC request has a trailers-only response.
  if (Number(data) < Number(done) * responseBytes) throw new Error(`requests failed:\n${report}`)
  return Number(rate)
}

/** Sends the request once and returns the response size. */
async function oneResponseBytes({
  port,
  path,
  message,
  ...access
}: H2loadOptions): Promise<number> {
  let bytes = 0
  let settle: (answered: boolean) => void = () => {}
  const ended = new Promise<boolean>((resolve) => {
    settle = resolve
  })
  const listener = {
    ended: (_streamId: number, answered: boolean) => settle(answered),
    data: (_streamId: number, data: Buffer) => {
      bytes += data.length
    },
  }
  const connection = await FrameConnection.open(port, listener, access)
  try {
    connection.call(path, message, true)
    if (!(await ended)) throw new Error(`${path} failed`)
    return bytes
  } finally {
    connection.close()
  }
}
