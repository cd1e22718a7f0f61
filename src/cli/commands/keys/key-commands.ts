import { rangeOf, toByteString } from '../../../base/encoding/bytes.js'
import { quote } from '../../../base/encoding/quoting.js'
import { configurationError } from '../../../base/errors/errors.js'
import type { PointInTime } from '../../../base/time/point-in-time.js'
import { type RemoteStore, readPages, Watch } from '../../../client/index.js'
import { EventType, type KeyValue, type RangeRequest } from '../../../wire/index.js'
import { printPreview } from '../../output/dry-run.js'
import { jsonOf, KeyOutput } from '../../output/key-output.js'
import { counted, drained, printLine, printProblem } from '../../output/printing.js'
import {
  countOf,
  pointOf,
  prefixAdvice,
  reasonOf,
  rejectWidePrefixes,
  revisionOf,
  selectionOf,
} from '../../parsing/request-flags.js'
import type { Subcommand } from '../../parsing/subcommands.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignal, withStore } from '../shared/client-flags.js'
import { rejectSecretNewline } from './secret-newline.js'
import { typeFilterOf } from './type-filter.js'

type KeyCommand = Subcommand<'get' | 'del' | 'watch'>

/** Lets a script tell a missing key from a failure. */
const notFoundExitCode = 3
/** Stops an endless input. Servers have their own, usually much lower, limit. */
const maxInputBytes = 64 * 1024 * 1024

/** Only a dry run needs it. */
const loadSchemaCheck = () => import('../shared/stored-schemas.js')

/** Runs `metastore get`. */
export async function runGet(command: Subcommand<'get'>, process: CommandProcess): Promise<number> {
  const { flags } = command
  const keysOnly = flags['keys-only']
  const valuesOnly = flags['print-value-only']
  if (valuesOnly && (keysOnly || flags.json)) {
    throw configurationError('--print-value-only: cannot be combined with --keys-only or --json')
  }
  if (flags.prefix) {
    await printPrefix(command, process, keysOnly)
    return 0
  }
  const request = { ...selectionOf(command), keysOnly }
  const point = readPointOf(command)
  const { kvs } = await withStore(command, process, async (store) =>
    store.range({ ...request, revision: await revisionOf(store, point) }),
  )
  const [found] = kvs
  if (found === undefined) {
    printProblem(process.stderr, `key ${quote(request.key.toString())} not found`)
    suggestPrefix(command, process)
    return notFoundExitCode
  }
  const output = new KeyOutput(process.stdout)
  if (flags.json) output.line(JSON.stringify(jsonOf(found, !keysOnly)))
  else if (keysOnly) output.line(found.key)
  else if (valuesOnly) output.line(found.value)
  else output.soleValue(found.value)
  output.flush()
  await drained(process.stdout)
  return 0
}

/** Runs `metastore ls`. */
export function runList(command: Subcommand<'ls'>, process: CommandProcess): Promise<void> {
  return printPrefix(command, process, true)
}

/** Runs `metastore put`. */
export async function runPut(command: Subcommand<'put'>, process: CommandProcess): Promise<void> {
  const [key = '', text] = command.operands
  const reason = reasonOf(command)
  await withStore(command, process, async (store) => {
    const value = text === undefined ? await readValue(process) : Buffer.from(text)
    if (text === undefined && !command.flags['keep-newline']) {
      rejectSecretNewline(key, value, process.stdin)
    }
    if (command.flags['dry-run']) {
      const { count } = await store.range({ key: Buffer.from(key), countOnly: true })
      const change = { key: toByteString(Buffer.from(key)), after: toByteString(value) }
      const { rejectMismatch } = await loadSchemaCheck()
      await rejectMismatch(store, { changes: [{ ...change, before: undefined }] })
      const action = `${count > 0 ? 'overwrite' : 'create'} ${quote(key)} with ${counted(value.length, 'byte')}`
      return printPreview({ action, fields: { exists: count > 0 } }, command, process)
    }
    const { header } = await store.put({ key: Buffer.from(key), value }, { reason })
    const json = JSON.stringify({ revision: header?.revision })
    printLine(process.stdout, command.flags.json ? json : 'OK')
    await drained(process.stdout)
  })
}

/** Runs `metastore del`. */
export async function runDelete(
  command: Subcommand<'del'>,
  process: CommandProcess,
): Promise<void> {
  const { flags, operands } = command
  const selection = selectionOf(command)
  const reason = reasonOf(command)
  if (flags.prefix) rejectWidePrefixes(command, operands, 'delete')
  if (flags['dry-run']) {
    const key = toByteString(Buffer.from(operands[0] ?? ''))
    const write = flags.prefix
      ? { changes: [], deletedPrefix: key }
      : { changes: [{ key, before: undefined, after: undefined }] }
    const { rejectMismatch } = await loadSchemaCheck()
    const count = await withStore(command, process, async (store) => {
      const { count } = await store.range({ ...selection, countOnly: true })
      if (count > 0) await rejectMismatch(store, write)
      return count
    })
    if (count === 0) suggestPrefix(command, process)
    const action = `delete ${counted(count, 'key')}`
    return printPreview({ action, fields: { deleted: count } }, command, process)
  }
  const { deleted, header } = await withStore(command, process, (store) =>
    store.deleteRange(selection, { reason }),
  )
  if (deleted === 0) suggestPrefix(command, process)
  const json = JSON.stringify({ deleted, revision: header?.revision })
  printLine(process.stdout, flags.json ? json : String(deleted))
  await drained(process.stdout)
}

/** Runs `metastore watch` until interrupted. */
export function runWatch(command: Subcommand<'watch'>, process: CommandProcess): Promise<void> {
  const request = { ...selectionOf(command), startRevision: countOf(command, 'rev') }
  const isJson = command.flags.json
  const output = new KeyOutput(process.stdout)
  return withStore(command, process, async (store) => {
    const signal = stopSignal(process)
    const watch = new Watch(store, request, { signal })
    if (namesFolder(command)) {
      // This read needs the same permission as the watch, which neither waits for it nor fails with it.
      store.range({ key: request.key, countOnly: true }, { signal }).then(
        ({ count }) => count === 0 && suggestPrefix(command, process),
        () => {},
      )
    }
    for (let events = await watch.next(); events !== undefined; events = await watch.next()) {
      for (const event of events) {
        const { kv } = event
        const isPut = event.type === EventType.PUT
        const type = isPut ? 'put' : 'delete'
        if (isJson) output.line(JSON.stringify({ type, ...jsonOf(kv, isPut) }))
        else for (const line of [type.toUpperCase(), kv.key, kv.value]) output.line(line)
      }
      output.flush()
      await drained(process.stdout, signal)
    }
  })
}

/** Decided by the name alone: a search for longer keys could be denied, and reach the audit log. */
function namesFolder({ operands: [key = ''], flags }: KeyCommand): boolean {
  return key.endsWith('/') && !flags.prefix
}

/** Call it when the command's key does not exist. */
function suggestPrefix(command: KeyCommand, { stderr }: CommandProcess): void {
  if (namesFolder(command)) printProblem(stderr, prefixAdvice(command.operands[0] ?? ''))
}

/** Prints page by page, so memory does not grow with the prefix. */
function printPrefix(
  command: Subcommand<'get' | 'ls'>,
  process: CommandProcess,
  keysOnly: boolean,
) {
  const { flags } = command
  const output = new KeyOutput(process.stdout)
  const filter = command.name === 'ls' ? typeFilterOf(command.flags.type) : undefined
  const print = (keyValue: KeyValue): void => {
    if (flags.json) {
      output.element(jsonOf(keyValue, !keysOnly))
      return
    }
    if (command.name === 'ls' || !command.flags['print-value-only']) output.line(keyValue.key)
    if (!keysOnly) output.line(keyValue.value)
  }
  return withStore(command, process, async (store) => {
    for await (const page of pagesOf(store, command, keysOnly, filter)) {
      for (const keyValue of page) print(keyValue)
      output.flush()
      await drained(process.stdout)
    }
    if (flags.json) output.endArray()
    output.flush()
    await drained(process.stdout)
  })
}

async function* pagesOf(
  store: RemoteStore,
  command: Subcommand<'get' | 'ls'>,
  keysOnly: boolean,
  filter: ((keyValue: KeyValue) => boolean) | undefined,
): AsyncGenerator<readonly KeyValue[]> {
  let remaining = countOf(command, 'limit') || Number.POSITIVE_INFINITY
  const read = (request: Partial<RangeRequest>) =>
    store.range(
      filter ? request : { ...request, keysOnly, limit: Math.min(request.limit ?? 0, remaining) },
    )
  const options = { revision: await revisionOf(store, readPointOf(command)) }
  for await (const { kvs } of readPages(read, rangeOf(command.operands[0] ?? ''), options)) {
    const wanted = filter ? kvs.filter(filter).slice(0, remaining) : kvs
    yield wanted
    remaining -= wanted.length
    if (remaining <= 0) return
  }
}

/** Returns what `--at` or `--rev` selects. */
function readPointOf(command: Subcommand<'get' | 'ls'>): PointInTime {
  if (command.flags.at !== undefined && command.flags.rev !== undefined) {
    throw configurationError('--at: cannot be combined with --rev')
  }
  return pointOf(command, 'at') ?? { revision: countOf(command, 'rev') }
}

async function readValue({ stdin, stderr }: CommandProcess): Promise<Buffer> {
  if (stdin.isTTY) printProblem(stderr, 'reading the value from standard input; Ctrl-D ends it')
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of stdin) {
    const bytes = Buffer.from(chunk)
    chunks.push(bytes)
    sizeBytes += bytes.length
    if (sizeBytes > maxInputBytes) {
      throw configurationError(`put: standard input is larger than ${maxInputBytes / 2 ** 20} MiB`)
    }
  }
  // Usually an earlier command in the pipeline failed, and the stored value should survive that.
  if (sizeBytes === 0) {
    throw configurationError('put: standard input is empty (to store an empty value, pass "")')
  }
  return Buffer.concat(chunks)
}
