import { readFileSync } from 'node:fs'

/** The fields of the first line: user, nice, system, idle, iowait, irq, softirq, steal. */
const kinds = 8
const stolenKind = 7

/** Above this fraction, CPU steal makes results unreliable. Below it, steal is ordinary noise. */
export const muchStolenPart = 0.05

/**
 * Measures CPU steal: time during which the hypervisor ran other guests while this one was
 * runnable.
 */
export class StolenTime {
  readonly #read: () => string
  #before: readonly number[]

  /** `read` returns the contents of /proc/stat, or throws. */
  constructor(read: () => string = () => readFileSync('/proc/stat', 'latin1')) {
    this.#read = read
    this.#before = this.#times()
  }

  /**
   * Returns the fraction of CPU time stolen since construction or the last call. NaN if the system
   * does not report it.
   */
  part(): number {
    const now = this.#times()
    const spent = now.map((time, kind) => time - (this.#before[kind] ?? Number.NaN))
    this.#before = now
    return (spent[stolenKind] ?? Number.NaN) / spent.reduce((sum, time) => sum + time, 0)
  }

  #times(): number[] {
    try {
      const [line = ''] = this.#read().split('\n', 1)
      return line
        .trim()
        .split(/\s+/)
        .slice(1, 1 + kinds)
        .map(Number)
    } catch {
      return []
    }
  }
}
