import type { Writable } from 'node:stream'
import { scaleBytes } from '../../base/encoding/byte-units.js'
import { abridge, escapeControls } from '../../base/encoding/quoting.js'

interface Output {
  write(data: string | Buffer): unknown
  readonly isTTY?: boolean
}

/** Prints one line of a command's result: escaped on a terminal, byte for byte into a pipe or file. */
export function printLine(output: Output, line: string | Buffer): void {
  output.write(output.isTTY ? escapeControls(line.toString()) : line)
  output.write('\n')
}

/** Collects text up to this length, since a write per line is a system call per line. */
const charactersPerWrite = 64 * 1024

/** Prints many lines, and waits for a slow reader. The caller escapes them for a terminal. */
export async function printLines(output: Writable, lines: Iterable<string>): Promise<void> {
  let text = ''
  for (const line of lines) {
    text += `${line}\n`
    if (text.length < charactersPerWrite) continue
    if (!output.write(text)) await drained(output)
    text = ''
  }
  if (text !== '' && !output.write(text)) await drained(output)
}

/** Prints an error or a warning. It is always escaped, because a redirected stderr often reaches a terminal too. */
export function printProblem(output: { write(text: string): unknown }, message: string): void {
  for (const line of message.split('\n')) {
    output.write(`metastore: ${escapeControls(abridge(line))}\n`)
  }
}

/**
 * Resolves once all output has been written to the pipe, or when the signal aborts. Node buffers
 * writes to a full pipe and discards them at exit.
 */
export function drained(output: Writable, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (!output.writableLength || signal?.aborted) return resolve()
    const finish = () => {
      signal?.removeEventListener('abort', finish)
      resolve()
    }
    signal?.addEventListener('abort', finish)
    output.write('', finish)
  })
}

/** Formats a count with its noun, such as `1 lease` or `2 leases`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

export function formatSize(bytes: number): string {
  const { value, unit } = scaleBytes(bytes)
  return `${value.toFixed(unit === 'B' ? 0 : 1)} ${unit}`
}

/** Returns lines with aligned columns. Cells are escaped, and empty ones shown as `-`. */
export function formatTable(rows: readonly (readonly (string | number | undefined)[])[]): string[] {
  const table = rows.map((row) => row.map((cell) => escapeControls(String(cell ?? '')) || '-'))
  const widths = (table[0] ?? []).map((_, column) =>
    table.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0),
  )
  return table.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  )
}
