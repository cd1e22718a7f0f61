import type { ProcessStatus } from './process-table.js'

/** A program's descendants. It remembers them, because an orphan cannot be traced to the program. */
export class ProcessTree {
  readonly #list: () => readonly ProcessStatus[]
  /** The start time of each member, by ID. */
  #members = new Map<number, string>()
  readonly #strangers: ReadonlyMap<number, string>

  /** `strangers` never become members, although they may be children of the ancestor. */
  constructor(list: () => readonly ProcessStatus[], strangers: readonly ProcessStatus[] = []) {
    this.#list = list
    this.#strangers = new Map(strangers.map(({ pid, startTime }) => [pid, startTime]))
  }

  get pids(): number[] {
    return [...this.#members.keys()]
  }

  /**
   * Drops the members that have exited, and adds the descendants of the others and of `ancestor`.
   * Returns the members whose parent is not one.
   */
  update(ancestor: number | undefined): number[] {
    const all = this.#list().filter(({ pid, startTime }) => this.#strangers.get(pid) !== startTime)
    const found = new Set(
      all.filter(
        ({ pid, parent, startTime }) => parent === ancestor || this.#members.get(pid) === startTime,
      ),
    )
    // The loop also visits the processes that it adds.
    for (const { pid } of found) {
      for (const each of all) if (each.parent === pid) found.add(each)
    }
    this.#members = new Map([...found].map(({ pid, startTime }) => [pid, startTime]))
    return [...found].filter(({ parent }) => !this.#members.has(parent)).map(({ pid }) => pid)
  }
}
