import type { Scenario } from '../run/scenario.js'

/** A bug injected at runtime to verify that the simulator finds it. */
export interface PlantedBug {
  readonly name: string
  /** The symptom that the bug causes. */
  readonly effect: string
  /** The cluster size needed to expose the bug. */
  readonly members: number
  /** Scenario overrides for a bug that needs authentication or a rare coincidence. */
  readonly scenario?: Partial<Scenario>
  /** Injects the bug. Returns a function that removes it. */
  readonly inject: () => () => void
}
