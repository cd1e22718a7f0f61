import { rm, stat } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { publishFile } from '../../../base/disk/publish-file.js'
import type { OutputFile } from './output-file.js'

/** Leaves room for the affixes within the 255 bytes of a file name, at 3 bytes per character. */
const maxNameLength = 80

/** An empty, hidden file beside the output, which tells the next export that a reload is due. */
export class ReloadMarker {
  readonly #file: OutputFile

  constructor(file: OutputFile) {
    this.#file = file
  }

  async isSet(): Promise<boolean> {
    return (await stat(await this.#path()).catch(() => undefined)) !== undefined
  }

  async set(): Promise<void> {
    await publishFile(await this.#path(), '')
  }

  async clear(): Promise<void> {
    await rm(await this.#path(), { force: true })
  }

  async #path(): Promise<string> {
    const { target } = await this.#file.locate()
    return join(dirname(target), `.${basename(target).slice(-maxNameLength)}.reload-due`)
  }
}
