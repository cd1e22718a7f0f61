import { createHash } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import type { EtcdPrograms } from './etcd-programs.js'
import type { GrpcCalls, OpenCall } from './grpc-calls.js'
import { playHttp } from './http-step.js'
import type { Placeholders } from './placeholders.js'
import type { Json, JsonObject, Scenario, Step } from './scenario.js'

/** How long to wait for the recorded messages. */
const patienceMs = 5000
/** How long to wait to confirm that no message arrives. */
const quietMs = 40
const pollMs = 2

interface Opened {
  readonly step: Step
  readonly call: OpenCall
}

/** The environment that a scenario runs in. */
export interface Stage {
  readonly endpoint: string
  readonly calls: GrpcCalls
  readonly placeholders: Placeholders
  /** Undefined if etcd's tools are unavailable, in which case no step may run them. */
  readonly programs: EtcdPrograms | undefined
}

/** Runs the steps of one scenario and converts the responses to the recorded format. */
export class Player {
  readonly #stage: Stage
  readonly #form: Scenario['streams']
  readonly #opened = new Map<string, Opened>()

  constructor(stage: Stage, form: Scenario['streams']) {
    this.#stage = stage
    this.#form = form
  }

  async play(step: Step, recorded: JsonObject): Promise<JsonObject> {
    const answer = await this.#act(step, recorded)
    if (step.waitMs !== undefined) await pause(step.waitMs)
    const streams = await this.#receive(step, recorded.streams)
    return Object.keys(streams).length === 0 ? answer : { ...answer, streams }
  }

  /**
   * Returns the stream messages received since the last step, without repeats if the scenario
   * ignores them.
   */
  async rest(): Promise<JsonObject> {
    if (this.#opened.size === 0 || this.#form === 'repetitions dropped') return {}
    await pause(quietMs)
    return this.#received()
  }

  close(): void {
    for (const { call } of this.#opened.values()) call.cancel()
  }

  async #act(step: Step, recorded: JsonObject): Promise<JsonObject> {
    const { endpoint, placeholders } = this.#stage
    const request =
      step.req === undefined ? undefined : (placeholders.filled(step.req) as JsonObject)
    if (step.open !== undefined) this.#open(step.open, step, request)
    else if (step.call !== undefined) return this.#call(step.call, step, request)
    else if (step.run !== undefined) return this.#run(step.run, step)
    else if (step.http !== undefined) return playHttp(endpoint, step, recorded, placeholders)
    else if (step.send !== undefined) this.#opened.get(step.send)?.call.send(request ?? {})
    else if (step.finish !== undefined) this.#opened.get(step.finish)?.call.finish()
    else if (step.cancel !== undefined) {
      this.#opened.get(step.cancel)?.call.cancel()
      this.#opened.delete(step.cancel)
    } else if (step.waitMs === undefined) {
      throw new Error(`unknown step type: ${JSON.stringify(step)}`)
    }
    return {}
  }

  async #call(name: string, step: Step, request: JsonObject = {}): Promise<JsonObject> {
    const { calls, placeholders } = this.#stage
    const answer = await calls.unary(name, request, this.#details(step))
    if (answer.ok !== undefined) placeholders.save(step, answer.ok)
    return placeholders.cleaned(answer, step) as JsonObject
  }

  #open(name: string, step: Step, request: JsonObject | undefined): void {
    const call = this.#stage.calls.open(step.call ?? '', request, this.#details(step))
    this.#opened.set(name, { step, call })
  }

  #details({ as, meta = {}, deadlineMs }: Step) {
    const given = as === undefined ? meta : { ...meta, token: as }
    const metadata = Object.entries(given).map(([name, value]) => [
      name,
      String(this.#stage.placeholders.filled(value)),
    ])
    const deadline = deadlineMs === undefined ? {} : { deadlineMs }
    return { metadata: Object.fromEntries(metadata), ...deadline }
  }

  async #run(words: readonly string[], step: Step): Promise<JsonObject> {
    const { programs, placeholders } = this.#stage
    if (programs === undefined) throw new Error('etcdctl not found')
    const filled = words.map((word) => placeholders.filledWord(word))
    const { code, stdout, stderr } = await programs.run(filled, step)
    for (const [name, pattern] of Object.entries(step.find ?? {})) {
      const found = new RegExp(pattern).exec(stdout)?.[1]
      if (found === undefined) continue
      placeholders.set(name, name.startsWith('lease') ? fromHex(found) : found)
    }
    const text = placeholders.cleanedText(stdout, step.mask)
    const sorted = text.split('\n').filter(Boolean).sort().join('\n')
    return {
      code,
      stdout: step.sort ? sorted : text,
      stderr: placeholders.cleanedText(stderr, step.mask),
    }
  }

  /** Waits for the recorded number of messages. Any extra ones show up in a later step. */
  async #receive(step: Step, recorded: Json = {}): Promise<JsonObject> {
    if (this.#opened.size === 0) return {}
    const awaited = Object.entries(recorded) as [string, JsonObject[]][]
    const isComplete = () =>
      awaited.every(([name, messages]) => {
        const opened = this.#opened.get(name)
        if (!opened?.call.isOpen) return true
        const last = messages.at(-1)
        // A stream that finishes differently from the recording may send more messages first.
        if (last?.end !== undefined || last?.error !== undefined) return false
        const { received } = opened.call
        return !isSnapshot(opened.step) && this.#count(received) >= this.#count(messages)
      })
    const deadline = performance.now() + patienceMs
    while (!isComplete() && performance.now() < deadline) await pause(pollMs)
    const mayWait = step.open !== undefined || step.call === undefined
    if (awaited.length === 0 && mayWait) await this.#settle()
    return this.#received()
  }

  /**
   * Sends a no-op write, so that a blocked request, such as a lock, is ordered before the next
   * step.
   */
  async #settle(): Promise<void> {
    await pause(quietMs)
    const noKey = { key: Buffer.from('no such key').toString('base64') }
    await this.#stage.calls.unary('KV.DeleteRange', noKey, { metadata: {}, deadlineMs: 1000 })
  }

  #received(): JsonObject {
    const streams: Record<string, Json> = {}
    for (const [name, { step, call }] of this.#opened) {
      const messages = call.received.splice(0)
      for (const message of messages) this.#stage.placeholders.save(step, message)
      if (messages.length > 0) streams[name] = this.#arranged(messages, step)
      if (!call.isOpen) this.#opened.delete(name)
    }
    return streams
  }

  #count(messages: readonly JsonObject[]): number {
    if (this.#form !== 'events joined') return messages.length
    return messages.reduce((sum, message) => sum + (eventsOf(message)?.length ?? 1), 0)
  }

  /** Sorts by watch, because etcd does not order messages across the watches of a stream. */
  #arranged(messages: readonly JsonObject[], step: Step): JsonObject[] {
    if (isSnapshot(step) && messages[0]?.blob !== undefined) return [snapshotSummary(messages)]
    const { placeholders } = this.#stage
    const cleaned = messages.map((each) => placeholders.cleaned(each, step) as JsonObject)
    const sorted = cleaned.toSorted((a, b) => Number(a.watch_id ?? 0) - Number(b.watch_id ?? 0))
    if (this.#form === 'repetitions dropped') return withoutRepetitions(sorted)
    return this.#form === 'events joined' ? withEventsJoined(sorted) : sorted
  }
}

function fromHex(text: string): string {
  return BigInt(`0x${text}`).toString()
}

/** A snapshot arrives in many messages but is compared as a whole. */
function isSnapshot(step: Step): boolean {
  return step.call === 'Maintenance.Snapshot'
}

/**
 * Extracts the comparable parts of a snapshot stream: its fields, the final digest and the
 * remaining-bytes countdown.
 */
function snapshotSummary(received: readonly JsonObject[]): JsonObject {
  const [parts, end] = [received.slice(0, -1), received.at(-1)]
  const blobs = parts.map(({ blob }) => Buffer.from(String(blob ?? ''), 'base64'))
  const [content, digest] = [blobs.slice(0, -1), blobs.at(-1)]
  let left = Buffer.concat(content).length
  const countsDown = content.every((blob, index) => {
    left -= blob.length
    return Number(parts[index]?.remaining_bytes ?? 0) === left
  })
  const hash = createHash('sha256').update(Buffer.concat(content)).digest()
  return {
    first_message_fields: Object.keys(parts[0] ?? {}).sort(),
    version: parts[0]?.version ?? '',
    last_blob_is_sha256_of_the_rest: digest?.equals(hash) ?? false,
    last_message_fields: Object.keys(parts.at(-1) ?? {}).sort(),
    remaining_bytes_count_down_to_0: countsDown,
    end: end?.end ?? end?.error ?? '',
  }
}

function eventsOf({ events, created, canceled }: JsonObject): readonly Json[] | undefined {
  return Array.isArray(events) && !created && !canceled ? events : undefined
}

function withoutRepetitions(messages: readonly JsonObject[]): JsonObject[] {
  const texts = messages.map((message) => JSON.stringify(message))
  return messages.filter((_, index) => texts[index] !== texts[index - 1])
}

function withEventsJoined(messages: readonly JsonObject[]): JsonObject[] {
  const joined: JsonObject[] = []
  for (const message of messages) {
    const events = eventsOf(message)
    const last = joined.at(-1)
    const before = last === undefined ? undefined : eventsOf(last)
    if (events === undefined) joined.push(message)
    else if (before !== undefined && last?.watch_id === message.watch_id) {
      joined[joined.length - 1] = { ...last, events: [...before, ...events] }
    } else {
      const { watch_id } = message
      joined.push({ ...(watch_id === undefined ? {} : { watch_id }), events })
    }
  }
  return joined
}
