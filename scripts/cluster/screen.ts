import { styleText } from 'node:util'

type Colour = 'green' | 'yellow' | 'blue' | 'magenta' | 'cyan' | 'red'
const memberColours: readonly Colour[] = ['cyan', 'yellow', 'magenta', 'green', 'blue']

/** Line-based output, with a persistent footer on interactive terminals. */
export class Screen {
  readonly #output: NodeJS.WriteStream
  readonly #showsFooter: boolean
  #footer = ''

  constructor(output: NodeJS.WriteStream, isInteractive: boolean) {
    this.#output = output
    this.#showsFooter = isInteractive && output.isTTY
    // Ignore a closed output. A signal can still stop the cluster.
    output.on('error', () => {})
  }

  print(line: string): void {
    if (this.#showsFooter) this.#output.write(`\r\u001b[K${line}\n${this.#footer}`)
    else this.#output.write(`${line}\n`)
  }

  /** Prints a line prefixed with a member name. `index` selects the colour. */
  printOf(prefix: string, index: number, line: string): void {
    const colour = memberColours[index % memberColours.length] ?? 'cyan'
    this.print(`${this.paint(colour, `${prefix} |`)} ${line}`)
  }

  /** Sets the line shown below all output. Does nothing unless the terminal is interactive. */
  setFooter(text: string): void {
    if (!this.#showsFooter) return
    // Truncate, because a wrapped line could not be cleared.
    const fitting = text.slice(0, Math.max(0, this.#output.columns - 1))
    this.#footer = fitting === '' ? '' : this.paint('dim', fitting)
    this.#output.write(`\r\u001b[K${this.#footer}`)
  }

  /** Styles the text if the output supports colour and NO_COLOR is not set. */
  paint(style: Colour | 'bold' | 'dim', text: string): string {
    return this.#output.isTTY ? styleText(style, text, { stream: this.#output }) : text
  }
}
