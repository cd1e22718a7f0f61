import type { Reporter, TestModule } from 'vitest/node'

const listedFiles = 15

/** Lists the slowest files after a long run, and the unfinished files of a run that is stopped. */
export class FileReporter implements Reporter {
  readonly #unfinished = new Set<string>()

  onInit(): void {
    process.once('exit', () => {
      for (const file of this.#unfinished) console.error(`Did not finish: ${file}`)
    })
  }

  onTestModuleQueued({ relativeModuleId }: TestModule): void {
    this.#unfinished.add(relativeModuleId)
  }

  onTestModuleEnd({ relativeModuleId }: TestModule): void {
    this.#unfinished.delete(relativeModuleId)
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    // After a failure, the end of the log belongs to its error.
    if (modules.length <= listedFiles || !modules.every((module) => module.ok())) return
    const slowest = modules
      .map((module) => ({ file: module.relativeModuleId, ms: module.diagnostic().duration }))
      .sort((left, right) => right.ms - left.ms)
      .slice(0, listedFiles)
    console.log('Slowest files:')
    for (const { file, ms } of slowest)
      console.log(`${(ms / 1000).toFixed(1).padStart(7)} s  ${file}`)
  }
}
