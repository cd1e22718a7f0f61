import { runCommand } from '../../src/cli/command.js'

/** A running `metastore mirror …` command. */
export class StartedMirror implements AsyncDisposable {
  readonly ended: Promise<number>
  printed = ''
  #stop: () => void = () => {}

  constructor(...words: string[]) {
    const output = { isTTY: false, write: (text: string) => (this.printed += text) }
    const on = (_name: string, listener: () => void) => {
      this.#stop = listener
    }
    const argv = ['node', 'metastore', 'mirror', ...words]
    this.ended = runCommand({ argv, env: {}, on, stdout: output, stderr: output } as never)
  }

  stop(): Promise<number> {
    this.#stop()
    return this.ended
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop()
  }
}
