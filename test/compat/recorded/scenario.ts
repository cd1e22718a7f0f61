import { readdirSync, readFileSync } from 'node:fs'

export type Json = string | number | boolean | readonly Json[] | JsonObject
export type JsonObject = { readonly [name: string]: Json }

/** A recorded sequence of requests to etcd and its responses. README.md describes the format. */
export interface Scenario {
  readonly name: string
  readonly about: string
  /** Passed to the member in addition to the default flags. */
  readonly flags: readonly string[]
  /** Whether the recording has real hashes rather than `<hash>` placeholders. */
  readonly hasHashes: boolean
  /**
   * How stream messages are compared: individually, with each watch's events joined, or with
   * consecutive duplicates dropped.
   */
  readonly streams: 'one by one' | 'events joined' | 'repetitions dropped'
  readonly steps: readonly RecordedStep[]
}

/** One line of a scenario file. */
export interface RecordedStep {
  /** The 1-based line number. */
  readonly line: number
  readonly step: Step
  readonly answer: JsonObject
}

export interface Step {
  readonly about?: string
  /** A service and its method, such as `KV.Put`. */
  readonly call?: string
  readonly req?: JsonObject
  readonly meta?: Readonly<Record<string, string>>
  /** Sent as the `token` metadata. */
  readonly as?: string
  readonly deadlineMs?: number
  /** The name of the stream to open, send on, half-close or cancel. */
  readonly open?: string
  readonly send?: string
  readonly finish?: string
  readonly cancel?: string
  /** A command line and its input. */
  readonly run?: readonly string[]
  readonly stdin?: string
  readonly stopAfterMs?: number
  /** Patterns whose first group is captured under a name. */
  readonly find?: Readonly<Record<string, string>>
  /** Patterns to replace in the output, with their replacements. */
  readonly mask?: readonly (readonly [string, string])[]
  /** Whether the output lines are unordered. */
  readonly sort?: boolean
  /** An HTTP method and path, with a JSON or raw body. */
  readonly http?: string
  readonly body?: JsonObject
  readonly raw?: string
  readonly headers?: Readonly<Record<string, string>>
  /** The response timeout. */
  readonly patienceMs?: number
  /** Whether CORS headers are compared. */
  readonly cors?: boolean
  /** Whether consecutive identical lines are collapsed. */
  readonly once?: boolean
  readonly noBody?: boolean
  /** Compares either all metric names or only those with a value above zero. */
  readonly metrics?: 'names' | 'used'
  readonly waitMs?: number
  /** Response fields to capture, with their paths. */
  readonly save?: Readonly<Record<string, string>>
  /** Fields that are not compared. */
  readonly any?: readonly string[]
}

interface Header {
  readonly scenario: string
  readonly about: string
  readonly flags?: readonly string[]
  readonly own?: boolean
  readonly merge?: boolean
  readonly progress?: boolean
}

const folder = new URL('scenarios/', import.meta.url)

export function readScenarios(): Scenario[] {
  const files = readdirSync(folder).filter((name) => name.endsWith('.jsonl'))
  return files.sort().map((name) => parseScenario(readFileSync(new URL(name, folder), 'utf8')))
}

function parseScenario(text: string): Scenario {
  const [first = '', ...rest] = text.trimEnd().split('\n')
  const { scenario, about, flags = [], own = false, merge, progress }: Header = JSON.parse(first)
  const steps = rest.map((line, index) => {
    const { answer = {}, ...step }: Step & { answer?: JsonObject } = JSON.parse(line)
    return { line: index + 2, step, answer }
  })
  const streams = merge ? 'events joined' : progress ? 'repetitions dropped' : 'one by one'
  return { name: scenario, about, flags, hasHashes: own, streams, steps }
}
