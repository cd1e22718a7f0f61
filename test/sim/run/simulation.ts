import type { RunCounts } from './cluster-run.js'

export const modes = ['recovery', 'rollout', 'ageing', 'topic-changes'] as const

/** What `npm run sim` does with each seed. The fields are named after its flags. */
export interface Simulation {
  /** Undefined for a cluster under random faults. */
  readonly mode?: (typeof modes)[number]
  readonly members?: number
  readonly steps?: string
  readonly shrink?: boolean
  readonly rules?: boolean
  readonly twice?: boolean
  readonly trace?: boolean
}

export interface Outcome {
  /** Undefined if the seed passed. */
  readonly failure?: string
  /** The kinds of violation, which the summary counts. */
  readonly kinds?: readonly string[]
  readonly counts?: RunCounts
}

export function replayCommand(
  { mode, rules, members, steps, twice }: Simulation,
  seed: number,
): string {
  const flags = [
    mode && `--${mode}`,
    rules && '--rules',
    `--seed ${seed}`,
    members && `--members ${members}`,
    steps && `--steps '${steps}'`,
    twice && '--twice',
  ]
  return `npm run sim -- ${flags.filter(Boolean).join(' ')}`
}
