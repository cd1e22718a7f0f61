import { escapeControls, quote } from '../../base/encoding/quoting.js'
import { isNamedLikeOffsets, isRecordKey } from '../../domain/keys/client-keys.js'
import { type ByteString, type Change, toText } from '../../transfer/index.js'
import type { CommandProcess } from '../serve/serve.js'
import { counted, drained, printLine, printLines } from './printing.js'
import type { SecretScreen } from './secret-screen.js'

const colors: Record<string, number> = { '+': 32, '~': 33, '-': 31 }
/** How much of their common start two long values keep. */
const contextLength = 40

/** Prints one line per change, in colour on a terminal. */
export function printDiff(
  changes: readonly Change[],
  { stdout, env }: Pick<CommandProcess, 'stdout' | 'env'>,
): Promise<void> {
  const isColored = stdout.isTTY && !env.NO_COLOR && env.TERM !== 'dumb'
  const lines = changes.values().map((change) => {
    const line = describeChange(change)
    return isColored ? `\x1b[${colors[line.charAt(0)]}m${line}\x1b[0m` : line
  })
  return printLines(stdout, lines)
}

/** Prints `result` as a JSON object with `changes` added, piecewise because they can exceed a string. */
export async function printJsonWithChanges(
  result: object,
  changes: readonly Change[],
  secrets: SecretScreen,
  { stdout }: Pick<CommandProcess, 'stdout'>,
): Promise<void> {
  printLine(stdout, JSON.stringify({ ...result, changes: [] }).slice(0, -']}'.length))
  const lines = changes.values().map((change, index) => {
    const json = JSON.stringify(secrets.jsonOf(change)) + (index < changes.length - 1 ? ',' : '')
    return stdout.isTTY ? escapeControls(json) : json
  })
  await printLines(stdout, lines)
  printLine(stdout, ']}')
  await drained(stdout)
  secrets.printHint()
}

/** Returns a line such as `~ app/port = "80" -> "8080"`, which is safe for a terminal. */
export function describeChange({ key, before, after }: Change): string {
  const name = describeKey(key)
  if (before === undefined) return `+ ${name} = ${describeValue(after ?? '')}`
  const lease = before.isLeased ? ' (leased)' : ''
  if (after === undefined) return `- ${name} = ${describeValue(before.value)}${lease}`
  const old = toText(before.value)
  const wanted = toText(after)
  let common = 0
  while (common < (old?.length ?? 0) && old?.[common] === wanted?.[common]) common++
  const from = common > 2 * contextLength ? common - contextLength : 0
  return `~ ${name} = ${describeFrom(from, before.value, old)} -> ${describeFrom(from, after, wanted)}${lease}`
}

/** Returns the diff line for a key that is left to its client. */
export function describeSkipped(key: ByteString): string {
  const reason = isNamedLikeOffsets(key) ? 'consumer offsets' : 'attached to a lease'
  return `! ${describeKey(key)} is skipped: ${isRecordKey(key) ? 'rollout state' : reason}`
}

/** Counts changes as they stream past, and prints as `2 added, 1 changed, 0 deleted`. */
export class ChangeCount {
  total = 0
  #added = 0
  #deleted = 0

  add(changes: readonly Change[]): this {
    this.total += changes.length
    for (const { before, after } of changes) {
      if (before === undefined) this.#added++
      if (after === undefined) this.#deleted++
    }
    return this
  }

  toJSON(): { added: number; changed: number; deleted: number } {
    const changed = this.total - this.#added - this.#deleted
    return { added: this.#added, changed, deleted: this.#deleted }
  }

  toString(): string {
    const { added, changed, deleted } = this.toJSON()
    return `${added} added, ${changed} changed, ${deleted} deleted`
  }
}

/** Escapes the bytes of a binary key as `\xff`. */
export function describeKey(key: ByteString): string {
  const hex = (byte: string) => `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
  return escapeControls(toText(key) ?? key.replace(/[^ -~]/g, hex))
}

/** Quotes the start of a value, or gives the size of a binary one. */
export function describeValue(value: ByteString): string {
  return describeFrom(0, value, toText(value))
}

function describeFrom(from: number, value: ByteString, text: string | undefined): string {
  if (text === undefined) return `(binary, ${counted(value.length, 'byte')})`
  return quote(from > 0 ? `...${text.slice(from)}` : text)
}
