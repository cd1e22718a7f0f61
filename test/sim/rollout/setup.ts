import { defaultBakeMs } from '../../../src/settings/rollout/checkup.js'
import { defaultTimeoutMs } from '../../../src/settings/rollout/readiness.js'

export const features = [
  /** `--ready`. Without it, nothing could detect a hang, so such values crash instead. */
  'ready',
  /** `--min-ready 10s` */
  'min-ready',
  /** `--bake-time 8s` */
  'brief',
  /** The program needs 12 s to start, or 4 s without `--ready`. Otherwise it needs 1 s. */
  'slow',
  /** The liveness probe acts before `--ready-timeout`. */
  'eager',
  /** The liveness probe sends SIGKILL. */
  'brutal',
  /** No `--cache-file`. */
  'uncached',
  /** The steps begin while the fleet starts for the first time. */
  'cold',
  /** A program exits if the database is down when it starts. Otherwise only its probes fail. */
  'needy',
  /** `--schema` rejects `invalid` values, and those that a version of the program cannot use. */
  'schema',
  /** Authentication is on, and the user of `instances --wait` cannot read the secrets. */
  'restricted',
  /** The server has only etcd's API. */
  'etcd',
  /** Each program fails one probe during `--min-ready`, and `--ready-timeout` has only 3 s to spare. */
  'flaky',
  /** `sick` and `oom` strike 44 s after the start, instead of 4 s after `--min-ready`. */
  'creeping',
  /** The pods use `client.config` instead of `run`. */
  'node',
  /** With `node`, a change to `crash` values fails the listener, and not the process. */
  'throwing',
  /** With `node`, a failing process sets `process.exitCode`, instead of calling `process.exit(-1)`. */
  'orderly',
  /** With `node`, the service closes its configuration before a failure shows, as `await using` does. */
  'closing',
  /** A failing program exits with 0, as behind `| tee`. A job must not, so `job` overrides it. */
  'piped',
  /** `--job` */
  'job',
  /** The store is compacted every two minutes. */
  'compacting',
] as const

export type Feature = (typeof features)[number]

/** The features of a run, and the timings that follow from them. */
export class Setup {
  constructor(private readonly chosen: readonly Feature[]) {}

  has(feature: Feature): boolean {
    return this.chosen.includes(feature)
  }

  get startMs(): number {
    if (!this.has('slow')) return 1000
    return this.has('ready') ? 12_000 : 4000
  }

  get minReadyMs(): number {
    return this.has('min-ready') ? 10_000 : 0
  }

  get bakeMs(): number {
    return this.has('brief') ? 8000 : defaultBakeMs
  }

  /** The most that `--min-ready` takes for a good program, since a failed probe starts it over. */
  get probingMs(): number {
    return this.minReadyMs * (this.has('flaky') && this.has('ready') ? 2 : 1)
  }

  /** How long after its start `sick` or `oom` strikes a program. */
  get strikeMs(): number {
    return this.has('creeping') ? 44_000 : this.startMs + this.probingMs + 4000
  }

  /** How long after its start a program exits with `late` values. */
  get lateMs(): number {
    return this.has('brief') ? this.turnMs + this.bakeMs + 5000 : 45_000
  }

  get readyTimeoutMs(): number | undefined {
    return this.has('flaky') ? this.startMs + 3000 : undefined
  }

  get overdueMs(): number {
    return (!this.has('node') && this.readyTimeoutMs) || defaultTimeoutMs
  }

  /** The most that a good restart takes, from SIGTERM until the next instance may follow. */
  get turnMs(): number {
    return (this.has('ready') ? this.startMs : 3000) + this.probingMs + 1500
  }

  /** The most that a good change takes in a calm fleet. Fleets of 7 have the most waves. */
  get rolloutMs(): number {
    return 2 * this.bakeMs + 8 * this.turnMs + 5000
  }

  get failureCode(): number {
    return this.has('piped') && !this.has('job') ? 0 : 1
  }

  /** How long the liveness probe tolerates a program that does not serve. */
  get livenessMs(): number {
    return this.has('eager') ? this.startMs + 7000 : 60_000
  }
}
