import {
  type ApplyOptions,
  applyPlan,
  defaultTransactionLimits,
  firstKeysOf,
  ImportError,
  type ImportFile,
  type ImportFormat,
  type ImportPlan,
  importLimits,
  importWarnings,
  planImport,
  pruningPrefix,
  readAtomicity,
  readCurrent,
  readImportFile,
  readTopics,
  WriteConflict,
  withSchemaTypes,
} from '../../transfer/index.js'
import { type Bytes, excerpt } from '../base/bytes.js'
import { formatCount, formatCounted } from '../base/format.js'
import type { Server } from '../base/server.js'
import { transferStoreOf } from './json-store.js'
import { rejectPastedSpace } from './pasted-space.js'

export interface ImportRequest {
  readonly file: File
  readonly format: ImportFormat | undefined
  readonly document: number | undefined
  readonly prefix: Bytes | undefined
  /** False if the prefix is only the folder that happened to be open. */
  readonly isPrefixChosen: boolean
  readonly prune: boolean
  readonly force: boolean
}

export interface Preview extends ImportPlan, Pick<ApplyOptions, 'atomicLimits' | 'pruned'> {
  /** The prefix that was given, or else the one that the file names. */
  readonly prefix: Bytes | undefined
  readonly warnings: readonly string[]
  readonly isAtomic: boolean
  readonly needsConsent?: boolean
}

const limits = defaultTransactionLimits
const maxShownKeyBytes = 200

const hints = {
  format: 'choose the format under Format',
  document: 'enter its number under YAML document, counted from 1',
  prune: 'select Prune',
  force: 'check the folder and the file, or select Force',
}

/** Compares a file with the store, without writing. */
export async function previewImport(
  server: Server,
  { file, format, document, prefix, isPrefixChosen, prune, force }: ImportRequest,
  signal: AbortSignal,
): Promise<Preview> {
  if (document !== undefined && !(Number.isSafeInteger(document) && document > 0)) {
    throw new Error('the YAML document must be a number, counted from 1')
  }
  await rejectPastedSpace(server, prefix ?? '', signal)
  // One byte over the limit is enough to reject the file.
  const content = await file
    .slice(0, importLimits.bytes + 1)
    .arrayBuffer()
    .catch(() => {
      throw new Error('the file has changed or cannot be read; choose it again')
    })
  const options = { name: file.name, format, document, prefix }
  const read = await readImportFile(new Uint8Array(content), options).catch(withHint)
  const store = transferStoreOf(server, signal)
  const parsed = await withSchemaTypes(store, read)
  const scope = prune ? pruningPrefix(parsed) : undefined
  const { entries, revision } = await readCurrent(store, parsed, { prefix: scope, limits })
  const plan = await readTopics(store, parsed.entries)
    .then((hasTopic) => planImport(parsed, entries, { hasTopic, prune, force }))
    .catch(withHint)
  const warnings = await importWarnings(plan.changes, {
    prefix: parsed.prefix,
    limits,
    isDump: parsed.isDump,
    firstKeys: prune ? undefined : firstKeysOf(store),
    hints,
  })
  return {
    ...plan,
    ...(await readAtomicity(store, plan, scope)),
    pruned: scope === undefined ? undefined : { prefix: scope, revision },
    prefix: parsed.prefix,
    warnings: parsed.warnings.concat(
      isPrefixChosen ? [] : moveWarnings(parsed),
      plan.forced ?? [],
      warnings,
    ),
  }
}

function withHint(error: Error): never {
  if (!(error instanceof ImportError) || error.option === undefined) throw error
  throw new Error(`${error.message}; ${hints[error.option]}`)
}

/** Warns if the open folder replaces an export's prefix, which the user did not ask for. */
function moveWarnings({ movedFrom, prefix = '' }: ImportFile): string[] {
  if (movedFrom === undefined) return []
  const [from, to] = [movedFrom, prefix].map((each) => excerpt(each, maxShownKeyBytes))
  return [
    `the keys move from ${from || 'the top level'} to ${to}; to keep their names, clear Folder or prefix`,
  ]
}

export interface ImportOutcome {
  readonly isComplete: boolean
  readonly message: string
}

/** Applies a preview, until a request fails or `signal` aborts. */
export async function runImport(
  server: Server,
  preview: Preview,
  signal: AbortSignal,
  onProgress: (applied: number) => void,
): Promise<ImportOutcome> {
  const { changes, atomicLimits, pruned } = preview
  const options = { limits, atomicLimits, pruned, signal, onProgress }
  const outcome = await applyPlan(transferStoreOf(server), preview, options)
  const total = formatCounted(changes.length, 'change')
  if (outcome.isComplete) return { isComplete: true, message: `Imported ${total}.` }
  const { error, applied, inDoubt } = outcome
  const reason = error === signal.reason ? 'canceled' : describeFailure(error)
  const doubt = inDoubt > 0 ? `; ${formatCount(inDoubt)} more may have been applied` : ''
  const message = `Import stopped: ${reason}. Applied ${formatCount(applied)} of ${total}${doubt}.`
  return { isComplete: false, message }
}

function describeFailure(error: unknown): string {
  if (!(error instanceof WriteConflict)) return (error as Error).message
  const key = error.key === undefined ? 'a key' : excerpt(error.key, maxShownKeyBytes)
  return `${key} changed after the preview`
}
