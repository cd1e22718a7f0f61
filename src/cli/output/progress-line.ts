import { escapeControls } from '../../base/encoding/quoting.js'
import type { CommandProcess } from '../serve/serve.js'

const barColumns = 20

/** A progress line that updates in place. Writes nothing unless the output is a terminal. */
export class ProgressLine {
  readonly #terminal: CommandProcess['stderr'] | undefined
  #text = ''

  constructor(output: CommandProcess['stderr']) {
    this.#terminal = output.isTTY ? output : undefined
  }

  show(text: string): void {
    if (text === this.#text) return
    // Erases the rest of the previous text.
    this.#terminal?.write(`\r${escapeControls(text)}\x1b[K`)
    this.#text = text
  }

  showBytes(doneBytes: number, totalBytes: number): void {
    const percent = Math.floor((100 * doneBytes) / totalBytes)
    this.show(`${percent}% of ${(totalBytes / 1024 ** 2).toFixed(1)} MiB`)
  }

  showBar(label: string, done: number, total: number): void {
    const part = total > 0 ? Math.min(done / total, 1) : 1
    const bar = '#'.repeat(Math.floor(part * barColumns)).padEnd(barColumns, '-')
    this.show(`${label} [${bar}] ${Math.floor(100 * part)}%`)
  }

  clear(): void {
    if (this.#text !== '') this.#terminal?.write('\r\x1b[K')
    this.#text = ''
  }
}
