// Everything that can happen. Each step must be possible in any state, so that a list can shrink.
// Time passes only in the steps that say so, so that changes and faults overlap.

import type { Fleet } from './fleet.js'
import type { Operator } from './operator.js'
import { behaviourOf, brokenVersion, type Kind } from './values.js'

export interface Stage {
  readonly fleet: Fleet
  readonly operator: Operator
}

interface Step {
  readonly weight: number
  readonly takes: readonly ('keys' | 'kind' | 'pod' | 'seconds' | 'size')[]
  readonly run: (stage: Stage, ...operands: string[]) => unknown
}

function step(weight: number, takes: Step['takes'], run: Step['run']): Step {
  return { weight, takes, run }
}

function signal(name: 'SIGTERM' | 'SIGKILL'): Step {
  return step(4, ['pod'], ({ fleet }, which) => fleet.pod(which).signal(name))
}

export const steps: Record<string, Step> = {
  /** One revision. The first key gets a value of that kind, and the others good ones. */
  set: step(10, ['keys', 'kind'], ({ fleet }, keys, kind: Kind) =>
    fleet.write(Object.fromEntries([...keys].map((key, at) => [key, at === 0 ? kind : 'good']))),
  ),
  /** Deletes `b`. */
  unset: step(1, [], ({ fleet }) => fleet.write({ b: undefined })),
  /** Writes the stable values, as an undo does. */
  revert: step(3, [], ({ fleet }) => fleet.restore(fleet.ledger.stable.values)),
  /** Writes the first values, even after a promotion. */
  reset: step(0, [], ({ fleet }) => fleet.restore(fleet.ledger.changes[0].values)),
  /** Writes `a` with the value that it has. */
  rewrite: step(1, [], ({ fleet }) => fleet.restore(fleet.ledger.stored.values, ['a'])),
  /** Writes the leased key, which expires after that long. */
  lease: step(2, ['seconds'], ({ fleet }, seconds) =>
    fleet.clock.complete(fleet.lease(Number(seconds))),
  ),
  /** For that long, beside the next steps, the leased key keeps changing its value. */
  rotate: step(0, ['seconds'], ({ fleet }, seconds) => fleet.rotate(Number(seconds) * 1000)),
  /** For that long, beside the next steps, `b` changes more often than the bake time. */
  churn: step(1, ['seconds'], ({ fleet }, seconds) => fleet.churn(Number(seconds) * 1000)),
  /** Changes the password. For that long, programs with an older one lack their database. */
  rekey: step(2, ['seconds'], ({ fleet }, seconds) => fleet.rekey(Number(seconds) * 1000)),
  /** Writes the value that only the later versions accept. */
  prepare: step(1, [], ({ fleet }) => fleet.write({ n: 'next' })),
  sleep: step(0, ['seconds'], ({ fleet }, seconds) => fleet.clock.advance(Number(seconds) * 1000)),
  settle: step(3, [], ({ fleet }) => fleet.settle()),

  term: signal('SIGTERM'),
  kill: signal('SIGKILL'),
  /** Kills only the program. */
  crash: step(3, ['pod'], ({ fleet }, which) => fleet.pod(which).program?.end('killed', 137)),
  /** One program exits with 0, if it has been ready. */
  finish: step(0, ['pod'], ({ fleet }, which) => fleet.pod(which).program?.finish()),
  /** For that long, beside the next steps, each program completes its job soon after it is ready. */
  batches: step(0, ['seconds'], ({ fleet }, seconds) => {
    const durationMs = Number(seconds) * 1000
    fleet.ledger.disturb('jobs', undefined, durationMs)
    for (let delayMs = 0; delayMs <= durationMs; delayMs += 1000)
      fleet.clock.schedule(delayMs, () => {
        for (const { program } of fleet.pods) program?.finish()
      })
  }),
  /** One program fails a single probe. */
  blip: step(2, ['pod'], ({ fleet }, which) => fleet.pod(which).program?.blip()),
  /** For that long, all probes fail, and so do `needy` starts. The liveness probe does not need the database. */
  database: step(5, ['seconds'], ({ fleet }, seconds) =>
    fleet.ledger.disturb('database', undefined, Number(seconds) * 1000),
  ),
  /** One program fails its probes for that long, or until it is stopped. */
  ail: step(2, ['pod', 'seconds'], ({ fleet }, which, seconds) =>
    fleet.pod(which).program?.ail(Number(seconds) * 1000),
  ),
  /** The new pod has no cache. */
  replace: step(4, ['pod'], ({ fleet }, which) => {
    fleet.remove(fleet.pod(which))
    fleet.add()
  }),
  scale: step(3, ['size'], ({ fleet }, size) => {
    while (fleet.pods.length < Number(size)) fleet.add()
    while (fleet.pods.length > Number(size)) fleet.remove(fleet.pod('last'))
  }),

  /** To a version that works with or without the value of `prepare`. */
  upgrade: step(1, [], ({ fleet }) => fleet.upgrade(2)),
  /** To a version that needs the value of `prepare`, if the stored values suit it. */
  migrate: step(0, [], async ({ fleet }) => {
    if (behaviourOf(fleet.ledger.stored.values, 3) === 'good') await fleet.upgrade(3)
  }),
  /** Tries a version that never starts, in one more pod. */
  botch: step(1, ['seconds'], async ({ fleet }, seconds) => {
    const pod = fleet.add(brokenVersion)
    await fleet.clock.advance(Number(seconds) * 1000)
    fleet.remove(pod)
  }),

  outage: step(4, ['seconds'], ({ fleet }, seconds) => {
    fleet.ledger.disturb('network', undefined, Number(seconds) * 1000)
    fleet.server.goDown(Number(seconds) * 1000)
  }),
  cut: step(4, ['pod', 'seconds'], ({ fleet }, which, seconds) =>
    fleet.pod(which).cut(Number(seconds) * 1000),
  ),
  compact: step(3, [], ({ fleet }) => fleet.clock.complete(fleet.compact())),

  /** Starts `instances --wait`, and goes on. */
  wait: step(4, [], ({ operator }) => operator.startWait(false)),
  /** The same with `--undo-on-reject`. */
  guard: step(3, [], ({ operator }) => operator.startWait(true)),
  /** Writes `a` as `import --wait` does, and goes on. */
  deploy: step(4, ['kind'], ({ operator }, kind: Kind) => operator.deploy(kind)),
  retry: step(2, [], ({ operator }) => operator.retry()),
  promote: step(1, [], ({ operator }) => operator.promote()),
}
