import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import type { Placeholders } from './placeholders.js'
import type { Json, JsonObject, Step } from './scenario.js'

const patienceMs = 8000
/** How long to wait for extra data after the recorded part of an open response. */
const quietMs = 40
const headersLeftOut = new Set([
  'date',
  'content-length',
  'connection',
  'keep-alive',
  'transfer-encoding',
])

interface Received {
  readonly response: IncomingMessage
  readonly text: string
  /** Whether the response is still open. */
  readonly isOpen: boolean
}

/** Sends a step's request and converts the response to the recorded format. */
export async function playHttp(
  endpoint: string,
  step: Step,
  recorded: JsonObject,
  placeholders: Placeholders,
): Promise<JsonObject> {
  const awaitedLines = recorded.open === true ? [recorded.lines ?? []].flat().length : undefined
  const received = await exchange(endpoint, step, placeholders, awaitedLines)
  if (typeof received === 'string') return { failed: received }
  const { response, text, isOpen } = received
  const headers = Object.entries(response.headers).filter(
    ([name]) => !headersLeftOut.has(name) && (step.cors || !name.startsWith('access-control-')),
  )
  return {
    status: response.statusCode ?? 0,
    headers: Object.fromEntries(headers) as JsonObject,
    ...content(step, text, isOpen, placeholders),
    ...(isOpen ? { open: true } : {}),
  }
}

/** Resolves with as much of the response as is available, or with the reason there was none. */
async function exchange(
  endpoint: string,
  step: Step,
  placeholders: Placeholders,
  awaitedLines: number | undefined,
): Promise<Received | string> {
  const [method = '', path = ''] = (step.http ?? '').split(' ')
  const body =
    step.raw ?? (step.body === undefined ? '' : JSON.stringify(placeholders.filled(step.body)))
  const signal = AbortSignal.timeout(step.patienceMs ?? patienceMs)
  const token = step.as === undefined ? {} : { authorization: String(placeholders.filled(step.as)) }
  const hasBody = step.raw !== undefined || step.body !== undefined
  const type = hasBody ? { 'content-type': 'application/json' } : {}
  const headers = { ...type, ...token, ...step.headers }
  const sent = request(`http://${endpoint}${path}`, { method, headers, agent: false, signal })
  sent.end(body)
  try {
    const [response] = (await once(sent, 'response')) as [IncomingMessage]
    return await receive(response, awaitedLines)
  } catch (error) {
    return signal.aborted ? 'no answer' : String(error)
  } finally {
    sent.on('error', () => undefined).destroy()
  }
}

function receive(response: IncomingMessage, awaitedLines: number | undefined): Promise<Received> {
  let text = ''
  return new Promise((resolve) => {
    let timer: NodeJS.Timeout | undefined
    const settle = (isOpen: boolean) => {
      clearTimeout(timer)
      resolve({ response, text, isOpen })
    }
    const look = () => {
      const lines = text.split('\n').length - 1
      if (awaitedLines !== undefined && lines >= awaitedLines) {
        timer ??= setTimeout(settle, quietMs, true)
      }
    }
    response.setEncoding('utf8')
    response.on('data', (chunk: string) => {
      text += chunk
      look()
    })
    response.on('end', () => settle(false))
    response.on('error', () => settle(true))
    look()
  })
}

/**
 * Returns `json` for one message, `lines` for a message stream, `metrics`, or `text` for anything
 * else.
 */
function content(
  step: Step,
  text: string,
  isOpen: boolean,
  placeholders: Placeholders,
): JsonObject {
  if (step.noBody) return {}
  if (step.metrics !== undefined) return { metrics: metricFamilies(text, step.metrics) }
  const messages = text.split('\n').filter(Boolean).map(parsed)
  const [first] = messages
  if (messages.length === 1 && first !== undefined && !isOpen) {
    placeholders.save(step, first)
    return { json: placeholders.cleaned(first, step) }
  }
  if (messages.length > 0 && messages.every(isStreamed)) {
    const lines = messages.map((message) => placeholders.cleaned(message, step))
    return { lines: step.once ? lines.filter(isNew) : lines }
  }
  return { text: placeholders.cleanedText(withChecksSorted(text)) }
}

function parsed(line: string): JsonObject | undefined {
  try {
    return withoutOlderFields(JSON.parse(line))
  } catch {
    return undefined
  }
}

/** Removes the error fields that metastore adds for its own clients, and for those of etcd 3.4 and 3.5. */
function withoutOlderFields(body: JsonObject): JsonObject {
  const { error, ...rest } = withoutOwnFields(body)
  if (typeof error === 'string' && error === body.message) return rest
  if (typeof error !== 'object') return body
  const { grpc_code: _grpcCode, http_code: _httpCode, ...status } = error as JsonObject
  return { ...rest, error: withoutOwnFields(status) }
}

function withoutOwnFields(body: JsonObject): JsonObject {
  const { error_code: _code, error_fields: _fields, ...rest } = body
  return rest
}

function isStreamed(message: JsonObject | undefined): message is JsonObject {
  return message?.result !== undefined || message?.error !== undefined
}

function isNew(message: Json, index: number, all: readonly Json[]): boolean {
  return JSON.stringify(message) !== JSON.stringify(all[index - 1])
}

/** etcd's health endpoints list their checks in no particular order. */
function withChecksSorted(text: string): string {
  return text.replace(/^(\[[+-]\].*\n)+/, (checks) =>
    checks.split('\n').filter(Boolean).sort().concat('').join('\n'),
  )
}

/**
 * `names` lists each family with its type and label names. `used` lists the families with a value
 * above zero.
 */
function metricFamilies(text: string, what: 'names' | 'used'): string[] {
  const families = new Map<string, { type: string; labels: Set<string>; isUsed: boolean }>()
  for (const line of text.split('\n')) {
    const [, declared, type] = /^# TYPE (\S+) (\S+)/.exec(line) ?? []
    if (declared !== undefined && type !== undefined) {
      families.set(declared, { type, labels: new Set(), isUsed: false })
    }
    const [, name = '', labels = '', value] = /^(\w[\w:]*)(?:\{(.*)\})? (\S+)/.exec(line) ?? []
    const family = families.get(name) ?? families.get(name.replace(/_(bucket|sum|count)$/, ''))
    if (family === undefined) continue
    for (const [, label = ''] of labels.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g))
      family.labels.add(label)
    if (Number(value) > 0) family.isUsed = true
  }
  const sorted = [...families].sort(([left], [right]) => (left < right ? -1 : 1))
  if (what === 'used') return sorted.filter(([, { isUsed }]) => isUsed).map(([name]) => name)
  return sorted.map(([name, { type, labels }]) =>
    labels.size === 0 ? `${name} ${type}` : `${name} ${type} {${[...labels].sort().join(',')}}`,
  )
}
