import { MetastoreError } from '../../../src/base/errors/errors.js'
import type { ChangeRuleRequest } from '../../../src/wire/index.js'
import type { RuleChecker } from '../check/rule-checker.js'
import { schemas } from '../check/schemas.js'
import { assert, Violation } from '../check/violation.js'
import type { ClientWorld } from './client-world.js'
import { quotaPrefixes, schemaPrefixes } from './ruled-prefixes.js'

/** The maximum pause between changes. */
const restMs = 500

type Change = readonly [prefix: string, change: Partial<ChangeRuleRequest>]

/** Sets, replaces and removes schemas and quotas, and compacts, while clients are running. */
export class RuleSetter {
  readonly #world: ClientWorld
  readonly #checker: RuleChecker

  constructor(world: ClientWorld, checker: RuleChecker) {
    this.#world = world
    this.#checker = checker
  }

  async live(): Promise<void> {
    const world = this.#world
    const requests: Promise<void>[] = []
    while (!world.over) {
      await world.wait(1 + world.random.below(restMs))
      const [outer] = schemaPrefixes
      const drawn = world.random.below(4)
      // A request that is stuck on a member without a quorum must not hold up the next.
      const done =
        drawn === 0
          ? this.#compact()
          : this.#change(
              drawn === 1 && !this.#checker.hasSchema(outer)
                ? this.#drawSchema(outer)
                : this.#drawChange(),
            )
      requests.push(done)
      world.inBackground(done)
    }
    await Promise.all(requests)
  }

  /** Compares the rules and the use that each member of the healed cluster reports with the model. */
  async audit(): Promise<void> {
    const { members, appliedLog } = this.#world
    for (const { name, serving } of members) {
      if (serving === undefined) throw new Violation(`${name} exited after healing`)
      const { rules } = await serving.store.rules.list({ withUsage: true })
      const [found, expected] = [rules.map(({ prefix }) => prefix), this.#checker.prefixes]
      assert(`${found}` === `${expected}`, `${name} has rules for ${found}, expected ${expected}`)
      for (const { prefix, quota, usedBytes } of rules) {
        const used = quota?.bytes
          ? this.#checker.usedBytes(`${prefix}`, appliedLog.state)
          : usedBytes
        assert(
          usedBytes === used,
          `${name} counts ${usedBytes} bytes in ${prefix}, expected ${used}`,
        )
      }
    }
  }

  async #change([prefix, change]: Change): Promise<void> {
    const world = this.#world
    const member = world.anyMember()
    if (member.serving === undefined) return
    const { outcome, error } = await world.call(member, member.serving, ({ rules }) =>
      rules.change({ ...change, prefix: Buffer.from(prefix) }),
    )
    const what = `${JSON.stringify(change)} for ${prefix} at member ${member.name}`
    world.note(`${what}: ${outcome ? 'done' : error}`)
    const isExpected = error instanceof MetastoreError && error.code !== 'invalid-rule'
    assert(error === undefined || isExpected, `${what} failed with ${error}`)
  }

  async #compact(): Promise<void> {
    const world = this.#world
    const member = world.anyMember()
    if (member.serving === undefined) return
    const revision = Math.max(1, world.history.seenRevision - world.random.below(10))
    await world.call(member, member.serving, (store) => store.compact({ revision }))
  }

  #drawChange(): Change {
    const { random, appliedLog } = this.#world
    const drawn = random.below(10)
    const schemaPrefix = schemaPrefixes[random.below(schemaPrefixes.length)]
    if (drawn < 3) return this.#drawSchema(schemaPrefix)
    if (drawn === 3) return [schemaPrefix, { removeSchema: true }]
    const prefix = quotaPrefixes[random.below(quotaPrefixes.length)]
    if (drawn === 4) return [prefix, { removeQuota: true }]
    // From just below the current use to twenty writes above it.
    const used = this.#checker.usedBytes(prefix, appliedLog.state)
    const bytes = Math.max(1, used - 500 + random.below(6000))
    // A rate limit denies users before the log, where the permission checker looks for the denial.
    const writesPerSecond = prefix !== 'k' && random.below(3) === 0 ? 2 + random.below(20) : 0
    const keepBytes = writesPerSecond > 0 && bytes % 2 === 0
    return [prefix, { setQuota: { bytes, writesPerSecond }, keepBytes }]
  }

  #drawSchema(prefix: string): Change {
    const { json } = schemas[this.#world.random.below(schemas.length)]
    return [prefix, { setSchema: { files: [{ name: 'schema.json', json }] } }]
  }
}
