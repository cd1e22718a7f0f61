import type { Stage } from '../step.js'

/** A real client that stays connected through the whole run. It reports violations to the oracle. */
export interface Program {
  /** Acts and checks, once the members have settled after a step. */
  afterStep(): Promise<void>
  /** Checks what must hold once the faults have stopped. The cluster may be gone for good. */
  finish(): Promise<void>
}

/** Resolves once the program is running. Its keys must not start with `k`, as the oracle's do. */
export type StartProgram = (stage: Stage, seed: number) => Promise<Program | undefined>
