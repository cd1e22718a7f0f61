import { createInterface } from 'node:readline'
import { type Command, commandOf, readLine, type Typed } from './commands.js'

/** How long a command waits for a member name before it uses its default target. */
const nameTimeoutMs = 3000
const ctrlC = '\u0003'
const ctrlD = '\u0004'
const escapeKey = '\u001b'

/** A terminal's input stream. */
export interface Keys extends NodeJS.ReadableStream {
  setRawMode(mode: boolean): unknown
}

export interface KeyboardOptions {
  readonly onTyped: (typed: Typed) => void
  /** Called on Ctrl-C, which arrives as a character in raw mode. */
  readonly onInterrupt: () => void
  /**
   * Called with a command that starts waiting for a member name, and with undefined when the wait
   * is over.
   */
  readonly onWaiting: (command: Command | undefined) => void
}

/** Reads single-key commands from a terminal. Returns a function that stops reading. */
export function readKeys(input: Keys, options: KeyboardOptions): () => void {
  const { onTyped, onInterrupt, onWaiting } = options
  let waiting: Command | undefined
  let timer: NodeJS.Timeout | undefined
  const wait = (command: Command | undefined) => {
    clearTimeout(timer)
    waiting = command
    onWaiting(command)
  }
  const finish = (command: Command, name: string) => {
    wait(undefined)
    onTyped({ command, name })
  }
  const take = (key: string) => {
    if (key === ctrlC || key === ctrlD) onInterrupt()
    else if (waiting !== undefined) {
      if (key === escapeKey) wait(undefined)
      else finish(waiting, key.trim())
    } else if (key.trim() !== '') {
      const command = commandOf(key)
      if (command === undefined)
        onTyped({ error: `unknown command: ${printable(key)} (press h for help)` })
      else if (command.withoutName === undefined) onTyped({ command, name: '' })
      else {
        wait(command)
        timer = setTimeout(finish, nameTimeoutMs, command, '')
      }
    }
  }
  input.setRawMode(true)
  input.setEncoding('utf8')
  input.on('data', (text: string) => {
    // Arrow and function keys arrive as a single escape sequence.
    for (const key of text.startsWith(escapeKey) ? [text] : text) take(key)
  })
  // A closed terminal also raises a signal.
  input.on('error', onInterrupt)
  return () => {
    clearTimeout(timer)
    input.setRawMode(false)
    input.pause()
  }
}

/**
 * Reads one command per line. EOF does not stop the cluster, because a background job has no input.
 */
export function readLines(
  input: NodeJS.ReadableStream,
  onTyped: (typed: Typed) => void,
): () => void {
  const lines = createInterface({ input })
  lines.on('line', (line) => {
    const typed = readLine(line)
    if (typed !== undefined) onTyped(typed)
  })
  return () => lines.close()
}

function printable(key: string): string {
  return /^[\x20-\x7e]+$/.test(key) ? key : JSON.stringify(key)
}
