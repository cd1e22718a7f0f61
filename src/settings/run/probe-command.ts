import type { Probe, ProbeError } from '../rollout/readiness.js'

/** With these, a shell says that a command is not executable, or not found. */
const unrunnableCodes: readonly (number | undefined)[] = [126, 127]

/** Tells a `--ready` command that does not exist from settings that break it, as `PATH` can. */
export class ProbeCommand<Values> {
  readonly #probe: Probe<Values>
  readonly #workedBefore: () => Values | undefined
  #hasPassed = false
  #isMissing = false

  constructor(probe: Probe<Values>, workedBefore: () => Values | undefined) {
    this.#probe = probe
    this.#workedBefore = workedBefore
  }

  /** It has never passed, and last ran neither with the program's values nor with good ones. */
  get isMissing(): boolean {
    return this.#isMissing
  }

  readonly probe: Probe<Values> = async (values, signal) => {
    try {
      await this.#probe(values, signal)
      this.#hasPassed = true
      this.#isMissing = false
    } catch (error) {
      const isMissing =
        !this.#hasPassed && isUnrunnable(error as ProbeError) && (await this.#isNoBetter(signal))
      if (!signal.aborted) this.#isMissing = isMissing
      throw error
    }
  }

  async #isNoBetter(signal: AbortSignal): Promise<boolean> {
    const good = this.#workedBefore()
    return good === undefined || this.#probe(good, signal).then(() => false, isUnrunnable)
  }
}

function isUnrunnable({ exitCode }: ProbeError): boolean {
  return unrunnableCodes.includes(exitCode)
}
